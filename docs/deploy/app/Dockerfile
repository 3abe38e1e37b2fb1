# Put this file and .dockerignore beside main.ts and deno.json, and run: docker build -t app:1 .
# A linked clone of raftfold must be inside that directory. Keep the secrets outside it.
FROM denoland/deno:2.9.6
WORKDIR /app
RUN mkdir /data && chown deno:deno /app /data
USER 1993:1993
COPY --chown=1993:1993 . .
RUN ["deno", "install", "--entrypoint", "main.ts"]
# The base image's tini forwards signals. As PID 1, Deno would lose a SIGTERM that arrives before it has a listener.
ENTRYPOINT ["/tini", "--", "deno", "run", "--cached-only", "-A", "main.ts"]

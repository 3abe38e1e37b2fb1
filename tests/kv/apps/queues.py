"""Celery and RQ in their default configuration, for queues_test.ts.

queues.py NAME work PORT FILE: runs a worker that appends the number of each job to FILE.
queues.py NAME add PORT FILE: enqueues the number on each line of its input, and answers "ok" or the error.
"""

import os
import sys

NAME, ROLE, PORT, FILE = sys.argv[1:5]


def record(number):
    with open(FILE, "a") as file:
        print(number, file=file)


def celery():
    from celery import Celery

    app = Celery("queues", broker=f"redis://127.0.0.1:{PORT}")
    task = app.task(record, name="record")
    return task.delay, lambda: app.worker_main(["--quiet", "worker"])


def rq():
    from redis import Redis
    from rq import Queue, Worker

    queue = Queue(connection=Redis(host="127.0.0.1", port=int(PORT)))
    return lambda number: queue.enqueue("queues.record", number), lambda: Worker([queue]).work(logging_level="WARNING")


if __name__ == "__main__":
    add, work = {"celery": celery, "rq": rq}[NAME]()
    if ROLE == "work":
        work()
    for line in sys.stdin:
        try:
            add(int(line))
            answer = "ok"
        except Exception as error:
            answer = repr(error)
        os.write(1, f"{answer}\n".encode())

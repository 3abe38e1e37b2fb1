// The function that every HTTP listener calls.

/** Answers a request. `connection` has the client's address, in one of the forms that `localityOf` reads. */
export type RequestHandler = (request: Request, connection?: unknown) => Promise<Response>;

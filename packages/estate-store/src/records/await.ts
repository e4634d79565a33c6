/** SQLite returns results synchronously, and MongoDB asynchronously. */
export type Await<T> = T | Promise<T>;

/** SQLite returns results synchronously, and MongoDB asynchronously. */
export type Awaitable<T> = T | Promise<T>;

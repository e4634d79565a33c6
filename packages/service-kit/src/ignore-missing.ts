/** A `catch` handler that turns a missing file or folder into undefined. @throws any other error */
export function ignoreMissing(thrown: NodeJS.ErrnoException): undefined {
  if (thrown.code !== 'ENOENT') throw thrown;
}

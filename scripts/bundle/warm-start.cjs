// Runs a CommonJS bundle with the code that an earlier process compiled. The cache of Node.js holds only the top
// level of a module. This one is written when a process ends well, so it also holds every function that has run.
// It lies beside the bundle: whoever can write the cache can change the code anyway.
const { accessSync, constants, readFileSync, renameSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { dirname } = require('node:path');
const { Script } = require('node:vm');

/**
 * @param {string} file a function in ASCII, without `import()`. The name of the file changes with its text
 * @returns what the bundle exports
 */
module.exports = function warmStart(file) {
  const cache = `${file}.compiled`;
  const cachedData = attempt(() => readFileSync(cache));
  const script = new Script(readFileSync(file, 'latin1'), { filename: file, cachedData });
  const keep = () => {
    accessSync(dirname(file), constants.W_OK);
    const draft = `${file}.${process.pid}.compiled`;
    writeFileSync(draft, script.createCachedData(), { mode: 0o644 });
    renameSync(draft, cache);
  };
  // Another version of Node.js rejects the cache.
  if (cachedData === undefined || script.cachedDataRejected)
    process.once('exit', (code) => code === 0 && attempt(keep));
  const bundle = { exports: {} };
  script.runInThisContext()(bundle.exports, createRequire(file), bundle, file, dirname(file));
  return bundle.exports;
};

/** Without the cache the program is only slower. @template T @param {() => T} act */
function attempt(act) {
  try {
    return act();
  } catch {
    return undefined;
  }
}

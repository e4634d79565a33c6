// Runs a CommonJS bundle with the code that an earlier process compiled. Node.js's own cache holds only a module's top
// level, but this one is written on a successful exit, so it also holds every function that has run.
// It is stored next to the bundle, so anyone who can write to the cache could already change the code.
const { accessSync, constants, readFileSync, renameSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { basename, dirname } = require('node:path');
const { Script } = require('node:vm');

/** This file must also parse on earlier versions, to tell their users what they need. */
const MIN_NODE_MAJOR = 26;

/**
 * @param {string} file an ASCII function expression without `import()`, whose file name changes with its contents
 * @returns what the bundle exports
 */
module.exports = function warmStart(file) {
  if (Number.parseInt(process.versions.node, 10) < MIN_NODE_MAJOR) {
    console.error(
      `${basename(file).split('.')[0]} needs Node.js ${MIN_NODE_MAJOR} or later, but this is ${process.versions.node}. Install a newer one, or use the one that "colonnade start" puts in ~/.cache/colonnade.`,
    );
    process.exit(1);
  }
  const cache = `${file}.compiled`;
  const cachedData = attempt(() => readFileSync(cache));
  const script = new Script(readFileSync(file, 'latin1'), { filename: file, cachedData });
  const saveCache = () => {
    accessSync(dirname(file), constants.W_OK);
    const draft = `${file}.${process.pid}.compiled`;
    writeFileSync(draft, script.createCachedData(), { mode: 0o644 });
    renameSync(draft, cache);
  };
  // Another version of Node.js rejects the cache.
  if (cachedData === undefined || script.cachedDataRejected)
    process.once('exit', (code) => code === 0 && attempt(saveCache));
  const bundle = { exports: {} };
  script.runInThisContext()(bundle.exports, createRequire(file), bundle, file, dirname(file));
  return bundle.exports;
};

/** Ignores errors, because the cache only affects speed. @template T @param {() => T} action */
function attempt(action) {
  try {
    return action();
  } catch {
    return undefined;
  }
}

// Runs a CommonJS bundle with the code that an earlier process compiled. The cache of Node.js holds only the top
// level of a module. This one is written when a process ends well, so it also holds every function that has run.
const { readFileSync, renameSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { Script } = require('node:vm');

/** @param {string} file a bundle that never changes, and has no `import()` */
module.exports = function warmStart(file) {
  const cache = `${file}.compiled`;
  const cachedData = attempt(() => readFileSync(cache));
  const text = readFileSync(file, 'utf8').replace(/^#!.*/u, '');
  const script = new Script(`(function (require) {${text}\n})`, { filename: file, cachedData });
  const keep = () => {
    const draft = `${cache}.${process.pid}`;
    writeFileSync(draft, script.createCachedData());
    renameSync(draft, cache);
  };
  if (cachedData === undefined) process.once('exit', (code) => code === 0 && attempt(keep));
  script.runInThisContext()(createRequire(file));
};

/** Without the cache the program is only slower. @template T @param {() => T} act */
function attempt(act) {
  try {
    return act();
  } catch {
    return undefined;
  }
}

// Runs a CommonJS bundle with the code that an earlier process compiled. Node.js's own cache holds only a module's top
// level, but this one is written on a successful exit, so it also holds every function that has run.
// It is stored next to the bundle, so anyone who can write to the cache could already change the code.
const { accessSync, constants, readFileSync, renameSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { basename, dirname } = require('node:path');
const { Script } = require('node:vm');

/** This file must also parse on earlier versions, to tell their users what they need. */
const MIN_NODE_MAJOR = 26;
const FORM_FEED = 0x0c;

/**
 * @param {string} file holds ASCII function expressions without `import()`, separated by form feeds. The first part runs
 * now, and may require the others as `split.ts` describes. The file's name changes with its contents.
 * @param {string} [use] names a separate cache, for a program that runs different code from one use to the next
 * @returns what the bundle exports
 */
module.exports = function warmStart(file, use = '') {
  if (Number.parseInt(process.versions.node, 10) < MIN_NODE_MAJOR) {
    console.error(
      `${basename(file).split('.')[0]} needs Node.js ${MIN_NODE_MAJOR} or later, but this is ${process.versions.node}. Install a newer one, or use the one that "colonnade start" puts in ~/.cache/colonnade.`,
    );
    process.exit(1);
  }
  const cacheFile = `${file}.${/^[a-z-]{1,20}$/.test(use) ? use : 'default'}.compiled`;
  const loadCache = () => attempt(() => readCache(cacheFile)) ?? new Map();
  const cache = loadCache();
  // Read all parts now, because an upgrade may delete the file while we run.
  /** @type {(Buffer | undefined)[]} */
  const sources = splitParts(readFileSync(file));
  const requireFile = createRequire(file);
  /** @type {Map<number, { exports: unknown }>} */
  const modules = new Map();
  /** @type {Map<number, Script>} */
  const uncached = new Map();

  const saveCache = () => {
    accessSync(dirname(file), constants.W_OK);
    const updated = loadCache();
    for (const [part, script] of uncached) updated.set(part, script.createCachedData());
    writeCache(cacheFile, updated);
  };
  /** @param {number} part */
  const runPart = (part) => {
    const loaded = modules.get(part);
    if (loaded !== undefined) return loaded.exports;
    const cachedData = cache.get(part);
    const filename = part === 0 ? file : `${file}#${part}`;
    const script = new Script(sources[part]?.toString('latin1') ?? '', { filename, cachedData });
    // Let a service free both files.
    sources[part] = undefined;
    cache.delete(part);
    // Another version of Node.js rejects the cache.
    if (cachedData === undefined || script.cachedDataRejected) {
      if (uncached.size === 0) process.once('exit', (code) => code === 0 && attempt(saveCache));
      uncached.set(part, script);
    }
    const bundle = { exports: {} };
    modules.set(part, bundle);
    script.runInThisContext()(bundle.exports, requireAny, bundle, file, dirname(file));
    return bundle.exports;
  };
  /** @type {Map<string, object>} */
  const deferred = new Map();
  /** @type {(id: string) => unknown} */
  const requireAny = (id) => {
    if (id.startsWith('#')) return runPart(Number(id.slice(1)));
    if (!id.startsWith('?')) return requireFile(id);
    if (!deferred.has(id)) deferred.set(id, deferExports(() => requireAny(id.slice(1))));
    return deferred.get(id);
  };
  Object.assign(requireAny, requireFile);
  return runPart(0);
};

/**
 * Returns a stand-in that loads the exports on first use. They then replace the proxy, which would slow down every call.
 * @param {() => any} load
 */
function deferExports(load) {
  const trap = { get: (/** @type {object} */ _, /** @type {string} */ name) => Object.setPrototypeOf(standIn, load())[name] };
  /** @type {object} */
  const standIn = Object.create(new Proxy({}, trap));
  return standIn;
}

/** @param {Buffer} bytes */
function splitParts(bytes) {
  const parts = [];
  let start = 0;
  for (let end = bytes.indexOf(FORM_FEED); end >= 0; end = bytes.indexOf(FORM_FEED, start)) {
    parts.push(bytes.subarray(start, end));
    start = end + 1;
  }
  return [...parts, bytes.subarray(start)];
}

/**
 * A cache starts with a line of JSON that lists each part's number and size. Their compiled code follows.
 * @param {string} file
 */
function readCache(file) {
  const bytes = readFileSync(file);
  let offset = bytes.indexOf('\n') + 1;
  /** @type {Map<number, Buffer>} */
  const cache = new Map();
  for (const [part, size] of JSON.parse(bytes.toString('latin1', 0, offset))) {
    cache.set(part, bytes.subarray(offset, offset + size));
    offset += size;
  }
  return offset === bytes.length ? cache : undefined;
}

/** @param {string} file @param {Map<number, Buffer>} cache */
function writeCache(file, cache) {
  const index = JSON.stringify([...cache].map(([part, code]) => [part, code.length]));
  const draft = `${file}.${process.pid}.compiled`;
  writeFileSync(draft, Buffer.concat([Buffer.from(`${index}\n`), ...cache.values()]), { mode: 0o644 });
  renameSync(draft, file);
}

/** Ignores errors, because the cache only affects speed. @template T @param {() => T} action */
function attempt(action) {
  try {
    return action();
  } catch {
    return undefined;
  }
}

// Reads the settings with which npm reaches a registry. npm can't be asked for them, because it withholds credentials.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/** @typedef {Record<string, string>} NpmSettings As in npm's variables, blank lines separate the items of a list. */

const NETWORK_KEY =
  /^(?:(?:@.+:)?registry|(?:https?-|no-?)?proxy|ca|cafile|cert|key|strict-ssl|local-address|maxsockets|fetch-.+|\/\/.+)$/u;

const root = fileURLToPath(new URL('../..', import.meta.url));

/** @returns {string[]} the npm that started us, or else the one on the PATH */
export function getNpmCommand() {
  const cli = process.env.npm_execpath;
  return cli?.endsWith('npm-cli.js') && existsSync(cli) ? [process.execPath, cli] : ['npm'];
}

/** @returns {Promise<NpmSettings>} the registries, credentials, proxies and certificates that are in effect */
export async function readNpmSettings() {
  const variables = readVariables();
  const files = [
    variables.globalconfig ?? (await findGlobalFile()),
    variables.userconfig ?? '~/.npmrc',
    path.join(root, '.npmrc'),
    // If Colonnade is a dependency, this is the user's own project.
    path.join(variables['local-prefix'] ?? root, '.npmrc'),
  ];
  /** @type {NpmSettings} */
  const settings = Object.assign({}, ...(await Promise.all(files.map(readNpmrc))), variables);
  return Object.fromEntries(
    Object.entries(settings)
      .filter(([key, value]) => NETWORK_KEY.test(key) && value !== '' && value !== 'null')
      .map(([key, value]) => [key, key.endsWith('file') ? resolvePath(value) : value]),
  );
}

/**
 * @param {string} file
 * @returns {Promise<NpmSettings>} nothing if the file can't be read, as in npm
 */
export async function readNpmrc(file) {
  const text = await readFile(resolvePath(file), 'utf8').catch(() => '');
  /** @type {NpmSettings} */
  const settings = {};
  for (const line of text.split(/[\r\n]+/u)) {
    const [, name, listMarker, rawValue = ''] = /^([^#;=][^=]*?)(\[\])?\s*=\s*(.*)$/u.exec(line.trim()) ?? [];
    if (name === undefined) continue;
    const key = expandVariables(unquote(name));
    const value = expandVariables(unquote(rawValue));
    settings[key] = listMarker && settings[key] ? `${settings[key]}\n\n${value}` : value;
  }
  return settings;
}

/**
 * @param {'npm' | 'pnpm'} program
 * @param {string} key
 */
export function toVariableName(program, key) {
  return `${program}_config_${key.startsWith('//') ? key : key.replaceAll('-', '_')}`;
}

/** @returns {NpmSettings} */
function readVariables() {
  /** @type {NpmSettings} */
  const settings = {};
  // npm passes its command line on in lowercase variables, which sort last and so win.
  for (const name of Object.keys(process.env).sort()) {
    const key = /^npm_config_(.+)/iu.exec(name)?.[1];
    const value = process.env[name];
    if (key && value) settings[key.startsWith('//') ? key : key.replaceAll('_', '-').toLowerCase()] = value;
  }
  return settings;
}

/** @returns {Promise<string>} an empty string if npm can't be run */
function findGlobalFile() {
  const [command = '', ...npmArgs] = getNpmCommand();
  const args = [...npmArgs, 'config', 'get', 'globalconfig', '--no-update-notifier'];
  return new Promise((resolve) => {
    execFile(command, args, { cwd: root, timeout: 60_000 }, (error, stdout) =>
      resolve(error ? '' : stdout.trim()),
    );
  });
}

/** @param {string} file */
function resolvePath(file) {
  if (file.startsWith('~/')) return path.join(os.homedir(), file.slice(2));
  return path.resolve(process.env.INIT_CWD ?? '', file);
}

/**
 * @param {string} text
 * @returns {string} the text without its quotes or, if it has none, without its comment
 */
function unquote(text) {
  if (!/^(["']).*\1$/u.test(text)) return text.replace(/\\([\\;#])|[;#].*/gu, '$1').trim();
  try {
    return JSON.parse(text);
  } catch {
    return text.slice(1, -1);
  }
}

/** @param {string} text */
function expandVariables(text) {
  return text.replace(
    /\$\{([^{}?]+)(\?)?\}/gu,
    (placeholder, name, optionalMarker) => process.env[name] ?? (optionalMarker ? '' : placeholder),
  );
}

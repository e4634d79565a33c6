// A stand-in for kube-apiserver as a static pod. It takes the same flags and starts much faster. `/loaded-ca` returns
// the contents of `--oidc-ca-file` as read at startup. Every other path returns "ok".
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import process from 'node:process';
import { parseArgs } from 'node:util';

/** Written by `TestNode.setFatalCa`. */
const FATAL_CA = '/etc/kubernetes/fatal-ca.crt';
/** The real server runs for a moment before it loads the CA. */
const CRASH_AFTER_MS = 300;

const { values: flags } = parseArgs({ strict: false });
const readFlagFile = (flag: string): Buffer => readFileSync(String(flags[flag]));

const loadedCa = 'oidc-ca-file' in flags ? readFlagFile('oidc-ca-file') : '';
const tls = { cert: readFlagFile('tls-cert-file'), key: readFlagFile('tls-private-key-file') };

// tls-rotator finds the process by this name. Setting `process.title` would also erase the flags, which it reads.
writeFileSync('/proc/self/comm', 'kube-apiserver');
if (existsSync(FATAL_CA) && loadedCa.includes(readFileSync(FATAL_CA, 'utf8').trim())) {
  console.error('Error: invalid authentication configuration: this CA is fatal');
  setTimeout(() => process.exit(1), CRASH_AFTER_MS);
} else {
  createServer(tls, (request, response) =>
    response.end(request.url === '/loaded-ca' ? loadedCa : 'ok'),
  ).listen(Number(flags['secure-port']), String(flags['bind-address']));
}

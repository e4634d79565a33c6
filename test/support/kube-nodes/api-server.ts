// A stand-in for kube-apiserver as a static pod. It takes the same flags and starts much faster. `/loaded-ca` returns
// the contents of `--oidc-ca-file` as read at startup. Every other path returns "ok".
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import process from 'node:process';
import { parseArgs } from 'node:util';

const { values: flags } = parseArgs({ strict: false });
const readFlagFile = (flag: string): Buffer => readFileSync(String(flags[flag]));

const loadedCa = 'oidc-ca-file' in flags ? readFlagFile('oidc-ca-file') : '';
const tls = { cert: readFlagFile('tls-cert-file'), key: readFlagFile('tls-private-key-file') };

// tls-rotator finds the process by this name.
process.title = 'kube-apiserver';
createServer(tls, (request, response) => response.end(request.url === '/loaded-ca' ? loadedCa : 'ok')).listen(
  Number(flags['secure-port']),
);

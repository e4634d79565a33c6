// Verifies a workload's token with the jose library, using only the issuer's public keys.
// Usage: node verify-token.mjs ISSUER_URL AUDIENCE < TOKEN_FILE
import { text } from 'node:stream/consumers';
import { createRemoteJWKSet, errors, jwtVerify } from 'jose';

const [issuer, audience] = process.argv.slice(2);
const token = (await text(process.stdin)).trim();
const discovery = await (await fetch(`${issuer}/.well-known/openid-configuration`)).json();
const keys = createRemoteJWKSet(new URL(discovery.jwks_uri));

try {
  const { payload, protectedHeader } = await jwtVerify(token, keys, { issuer, audience, clockTolerance: 5 });
  console.log(`valid: the caller is ${payload.sub}, signed with key ${protectedHeader.kid}`);
} catch (error) {
  if (!(error instanceof errors.JOSEError)) throw error;
  console.error(`refused: ${error.message}`);
  process.exitCode = 1;
}

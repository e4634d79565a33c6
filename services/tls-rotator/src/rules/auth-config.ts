import { ColonnadeError } from '@colonnade/contracts';
import { type Document, isMap, isSeq, parseDocument, Scalar, type YAMLMap } from 'yaml';

/**
 * Reads an issuer's CA from an AuthenticationConfiguration (Kubernetes ≥ 1.30). Returns an empty string if it has none.
 * @throws ColonnadeError `unprocessable` if the file is invalid or does not list the issuer
 */
export function readIssuerCa(text: string, issuerUrl: string): string {
  const ca: unknown = requireIssuer(parseConfig(text), issuerUrl).get('certificateAuthority');
  return typeof ca === 'string' ? ca : '';
}

/**
 * Replaces an issuer's CA. Everything else except whitespace is preserved, including comments.
 * @throws ColonnadeError `unprocessable` in the same cases as `readIssuerCa`
 */
export function replaceIssuerCa(text: string, issuerUrl: string, bundle: string): string {
  const document = parseConfig(text);
  const value = new Scalar(bundle);
  value.type = Scalar.BLOCK_LITERAL;
  requireIssuer(document, issuerUrl).set('certificateAuthority', value);
  return document.toString({ lineWidth: 0 });
}

function parseConfig(text: string): Document.Parsed {
  const document = parseDocument(text);
  if (document.errors.length > 0) throw createConfigError('is not valid YAML');
  if (document.get('kind') !== 'AuthenticationConfiguration')
    throw createConfigError('is not an AuthenticationConfiguration');
  return document;
}

function requireIssuer(document: Document.Parsed, issuerUrl: string): YAMLMap {
  const authenticators = document.get('jwt');
  const issuers = isSeq(authenticators)
    ? authenticators.items.filter(isMap).map((authenticator) => authenticator.get('issuer'))
    : [];
  const match = issuers.filter(isMap).find((issuer) => issuer.get('url') === issuerUrl);
  if (match === undefined)
    throw createConfigError('has no issuer that matches spec.apiServerOIDC.reload.issuerURL');
  return match;
}

function createConfigError(problem: string): ColonnadeError {
  return new ColonnadeError('unprocessable', `the file at spec.apiServerOIDC.reload.configPath ${problem}`);
}

const LOADED_HASH_PATTERN =
  /^apiserver_authentication_config_controller_last_config_info\{[^}]*\bhash="sha256:([0-9a-f]{64})"/u;

/**
 * Extracts the SHA-256 of an API server's loaded configuration from one line of its metrics.
 * @returns undefined for any other line
 */
export function parseLoadedHash(line: string): string | undefined {
  return LOADED_HASH_PATTERN.exec(line)?.[1];
}

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { readIssuerCa, replaceIssuerCa } from '../rules/auth-config.ts';
import { checkSource, sha256Hex } from '../rules/certificates.ts';
import type { NodeJournal } from '../rules/node-facts.ts';
import type { TlsSource } from '../source.ts';
import { parseSpec } from '../spec.ts';
import { planNode } from './plan-node.ts';

const skip = skipWithoutPrograms('openssl');

const ISSUER = 'https://issuer.test';
const CONFIG = `kind: AuthenticationConfiguration\njwt:\n  - issuer:\n      url: ${ISSUER}\n`;
const FILE_AGE_MS = 60_000;

type Node = { ready?: boolean; serverAgeMs?: number; loaded?: string; journal?: NodeJournal };

describe('a CA on a node that Go cannot parse', { skip }, () => {
  let dir: TempDir;
  let source: TlsSource;
  let unparsableCa = '';
  let newerCa = '';
  before(async () => {
    dir = await tempDir('plan-node');
    const ca = createTestCa(dir.path, 'newer');
    const { cert: crt, key } = ca.issue('leaf');
    const verdict = checkSource({ crt, key, ca: ca.cert }, Date.now());
    assert.ok(verdict.ok);
    source = { facts: verdict.facts, data: { 'tls.crt': '', 'tls.key': '' }, caKey: undefined };
    unparsableCa = createTestCa(dir.path, 'odd', '-5').cert;
    newerCa = ca.cert;
  });
  after(() => dir[Symbol.asyncDispose]());

  /** By default, the API server is ready and started after the file was written. */
  function plan(currentText: string, { ready = true, serverAgeMs = 1, loaded, journal }: Node = {}): string {
    const ssh = { keySecretRef: { name: 'k' }, knownHostsSecretRef: { name: 'h' } };
    const reload = { enabled: loaded !== undefined, issuerURL: ISSUER };
    const ingress = {
      metadata: { name: 'x', uid: 'u', resourceVersion: '1' },
      spec: {
        sourceSecretRef: { namespace: 'ingress', name: 'tls' },
        namespaces: ['*'],
        apiServerOIDC: { enabled: true, ssh, reload },
      },
    };
    const oidc = parseSpec(ingress).apiServerOIDC;
    const facts = {
      ca: { hash: sha256Hex(currentText), ageMs: FILE_AGE_MS },
      keyHash: undefined,
      manifest: { where: 'in-place', ageMs: FILE_AGE_MS },
      processes: [{ id: '1', ageMs: serverAgeMs }],
      armed: false,
      journal,
    } as const;
    const snapshot = { currentText, trusted: currentText, facts, ready, loaded, originalFile: undefined };
    return planNode({ ingress, oidc, source, servedSinceMs: undefined, status: {} }, snapshot).bundle;
  }

  test('is removed if the API server has not loaded it, even from a file that has the new CA', () => {
    for (const node of [{ ready: false }, { serverAgeMs: 2 * FILE_AGE_MS }]) {
      assert.equal(plan(unparsableCa, node), newerCa);
      assert.equal(plan(newerCa + unparsableCa, node).trim(), newerCa.trim());
    }
    const config = replaceIssuerCa(CONFIG, ISSUER, newerCa + unparsableCa);
    assert.equal(readIssuerCa(plan(config, { loaded: 'another' }), ISSUER).trim(), newerCa.trim());
  });

  test('stays trusted during the change if an older API server works with it', () => {
    assert.equal(plan(unparsableCa), newerCa + unparsableCa);
    assert.equal(plan(newerCa + unparsableCa), newerCa + unparsableCa);
    const config = replaceIssuerCa(CONFIG, ISSUER, unparsableCa);
    const node = { loaded: sha256Hex(config), serverAgeMs: 2 * FILE_AGE_MS };
    assert.equal(readIssuerCa(plan(config, node), ISSUER), newerCa + unparsableCa);
  });

  test('keeps the same fate while the API server restarts', () => {
    for (const targetBundle of [newerCa + unparsableCa, newerCa]) {
      const hashes = { target: sha256Hex(targetBundle), previous: sha256Hex(unparsableCa) };
      const journal = { version: 1, phase: 'forward', ...hashes, oldProcesses: [], parks: 1 } as const;
      for (const ready of [false, true]) assert.equal(plan(unparsableCa, { ready, journal }), targetBundle);
    }
  });
});

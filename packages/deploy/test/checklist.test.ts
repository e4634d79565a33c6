import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { CHECKLIST, evaluateChecklist, type MasterSetup } from '../src/checklist.ts';
import { openInstallation } from '../src/installation.ts';
import { writePrivateFile } from '../src/secrets.ts';

const ROOT = path.join(import.meta.dirname, '../../..');
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
const ONE_HOST = { hosts: ['a.example'] };
const THREE_HOSTS = { hosts: ['a.example', 'b.example', 'c.example'] };
const KUBERNETES = { kubernetes: 'c', image: 'i:1', url: 'https://c.example' };
const READY = {
  root_key: { recovery: [RECIPIENT], wrap: 'cat', unwrap: 'cat' },
  sign_in: {
    people: {
      issuer: 'https://id.example',
      client_id: 'colonnade',
      roles: [{ group: 'ops', role: 'admin' }],
    },
    retire_bootstrap_token: true,
  },
  backup: { send: 'rclone copy "$BACKUP" vault:' },
  notify: { command: 'mail ops', heartbeat: 'https://beat.example' },
  settings: { 'pillar-merger': { BRIDGE_REQUIRE_SEALED: true } },
};

async function evaluate(config: object, masters: MasterSetup[] | Error = []): Promise<string> {
  await using dir = await tempDir('checklist');
  const file = path.join(dir.path, 'colonnade.yaml');
  writePrivateFile(file, JSON.stringify(config));
  const caller = { version: '1', signal: new AbortController().signal, print() {}, createSecrets: false };
  return evaluateChecklist(openInstallation(file, caller), masters).join('\n');
}

const buildHost = (name: string, findings: Record<string, string> = {}) => ({
  name,
  module_version: '0.7.0',
  findings: Object.entries(findings).map(([code, message]) => ({ code, message })),
});

test('an installation that is ready for production gets no advice', async () => {
  const masters = [{ id: 'east', hosts: [buildHost('a')] }];
  for (const base of [ONE_HOST, { ...THREE_HOSTS, url: 'https://all.example' }, KUBERNETES])
    assert.doesNotMatch(await evaluate({ ...base, ...READY }, masters), /^advice|east/mu);
});

test('each omission gets one piece of advice, which says what to do', async () => {
  const cases: [object, RegExp][] = [
    [{ sign_in: undefined }, /bootstrap token never expires.*retire_bootstrap_token/u],
    [{ backup: undefined }, /Add "send"/u],
    [{ backup: {} }, /Add "send"/u],
    [{ notify: undefined }, /Add "notify"/u],
    [{ notify: 'mail ops' }, /Add "heartbeat"/u],
    [{ settings: {} }, /plain requests.*set BRIDGE_REQUIRE_SEALED/u],
    [
      {
        settings: { all: READY.settings['pillar-merger'], 'pillar-merger': { BRIDGE_REQUIRE_SEALED: false } },
      },
      /plain/u,
    ],
    [THREE_HOSTS, /only a\.example.*load balancer/u],
    [{ ...THREE_HOSTS, url: 'https://B.example:8443' }, /only b\.example/u],
  ];
  for (const [changes, expected] of cases) {
    const advice = (await evaluate({ ...ONE_HOST, ...READY, ...changes })).match(/^advice: .*/gmu);
    assert.equal(advice?.length, 1, String(expected));
    assert.match(String(advice), expected);
  }
  assert.match(await evaluate(ONE_HOST), /^advice: The root key is a plain file.*"root_key"/mu);
});

test('says what it cannot check, with the ports and duties of this installation', async () => {
  const hosts = await evaluate({ ...THREE_HOSTS, ...READY, ports: { 'audit-sink': 9084 } });
  assert.match(hosts, /^not checked: .*firewall.* 8082, 8083, 8086, 9084, .*every interface/mu);
  assert.doesNotMatch(hosts, /backup run/u);
  assert.doesNotMatch(await evaluate({ ...ONE_HOST, ...READY }), /backup run/u);
  const containers = await evaluate({ ...ONE_HOST, ...READY, image: 'i:1' });
  assert.match(containers, /"colonnade backup run".*\n.*"colonnade deploy notify"/u);
  const pods = await evaluate({ ...KUBERNETES, ...READY });
  assert.match(pods, /^not checked: .*NetworkPolicies/mu);
  assert.doesNotMatch(pods, /firewall|backup run/u);
});

test("says when no scheduled backup has hook-runner's folder", async () => {
  const instances = { 'hook-runner': [THREE_HOSTS.hosts[2]] };
  assert.match(
    await evaluate({ ...THREE_HOSTS, ...READY, instances }),
    /^advice: .*lack hook-runner's folder/mu,
  );
});

test("groups the masters' findings, and never takes silence for a pass", async () => {
  const unsafe = { no_guard: '', minion_data_cache: '', stale_bytecode: 'Compile it.' };
  const undetermined = 'Could not check the guard: the top file may not be on this host.';
  const text = await evaluate({ ...ONE_HOST, ...READY }, [
    { id: 'east', hosts: [buildHost('a', unsafe), buildHost('b', { no_guard: '', pillar_cache: '' })] },
    { id: 'git', hosts: [buildHost('c', { undetermined })] },
    { id: 'lab', hosts: [buildHost('e', { undetermined: "Could not check Salt's caches." })] },
    { id: 'old', hosts: [{ ...buildHost('d'), module_version: null }] },
    { id: 'silent' },
  ]);
  assert.match(text, /^advice: .* east \(a\), east \(b\)\. .*adds the guard/mu);
  assert.match(text, /^advice: Salt's minion_data_cache .* east \(a\)\. /mu);
  assert.match(text, /^advice: Salt's pillar_cache .* east \(b\)\. /mu);
  assert.match(text, /^not checked: .*guard on git \(c\)\.$/mu);
  assert.match(text, /^not checked: .*caches pillars on lab \(e\)\.$/mu);
  assert.match(text, /^not checked: .* old \(d\), silent, .*installer/mu);
  assert.doesNotMatch(text, /Compile/u);
  assert.match(await evaluate(ONE_HOST, new Error('no answer')), /^not checked: .*masters.*no answer/mu);
});

test('the manual lists the same items, and has every page that the advice names', async () => {
  const page = readFileSync(path.join(ROOT, 'docs/operate/install.md'), 'utf8');
  const section = String(/^## Checklist for production$(.*?)^## /msu.exec(page)?.[1]);
  assert.deepEqual(
    section.match(/^- .*/gmu)?.map((line) => /^- \[ \] \*\*(.+?)\.\*\*/u.exec(line)?.[1]),
    CHECKLIST.map(({ title }) => title),
  );
  const source = readFileSync(path.join(import.meta.dirname, '../src/checklist.ts'), 'utf8');
  const links = [...source.matchAll(/((?:docs|infra)\/[\w/-]+\.md)(?:#([\w-]+))?/gu)];
  assert.ok(links.length > 5);
  for (const [link, file = '', anchor] of links) {
    const anchors = (readFileSync(path.join(ROOT, file), 'utf8').match(/(?<=^#+ ).*/gmu) ?? []).map(
      (heading) =>
        heading
          .toLowerCase()
          .replaceAll(/[^\w -]/gu, '')
          .replaceAll(' ', '-'),
    );
    assert.ok(anchor === undefined || anchors.includes(anchor), link);
  }
});

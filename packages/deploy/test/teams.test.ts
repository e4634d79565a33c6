import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { readSignInSettings } from '@colonnade/identity';
import { tempDir } from '@colonnade/test-support/temp';
import { readDeployConfig } from '../src/deploy-config.ts';

const dir = await tempDir('teams');
after(() => dir[Symbol.asyncDispose]());

function writeFile(name: string, text: string): string {
  const file = path.join(dir.path, name);
  writeFileSync(file, text);
  return file;
}
const readYaml = (signIn: string) =>
  readDeployConfig(writeFile('colonnade.yaml', `hosts: [a]\nsign_in: {${signIn}}`));
const readJson = (signIn: string) =>
  readSignInSettings(writeFile('sign-in.json', `{"url": "https://pillars.example", ${signIn}}`));

function assertMistakes(read: (text: string) => unknown, expected: Record<string, RegExp>): void {
  const getMessage = (text: string) => {
    try {
      read(text);
      return 'accepted';
    } catch (error) {
      return String(error);
    }
  };
  const wrong = Object.entries(expected).filter(([text, pattern]) => !pattern.test(getMessage(text)));
  assert.deepEqual(
    wrong.map(([text]) => `${text.slice(0, 100)} → ${getMessage(text).slice(0, 300)}`),
    [],
  );
}

test("a mistake in a team's entries is named with its place", () => {
  assertMistakes((fields) => readYaml(`teams: {web: {${fields}}}`), {
    "minions: ['web-*']": /sign_in.teams.web.minions.0: must be MASTER\/MINION/u,
    "minions: ['m1/a', 'm1/web-*/x']": /minions.1: must be MASTER\/MINION/u,
    "minions: ['m1/']": /minions.0: minion id is empty/u,
    "minions: ['/web']": /minions.0: master id must/u,
    "minions: ['m1/*-web-*']": /minions.0: a name can have only one "\*"/u,
    "minions: ['m1/web-[12]']": /minions.0: "\*" is the only wildcard/u,
    "minions: ['m1/web-?']": /minions.0: "\*" is the only wildcard/u,
    "minions: ['m1/a,b']": /minions.0: minion id contains/u,
    "minions: 'm1/web-*'": /web.minions: must be a list, such as \['m1\/web-\*'\]/u,
    "minion: ['m1/web-*']": /teams.web: unknown key "minion" \(did you mean "minions"/u,
    "services: ['Web-*']": /services.0: a service name must/u,
    "services: ['']": /services.0: a service name must/u,
    "services: ['**']": /services.0: a name can have only one/u,
    'collections: web': /web.collections: must be a list/u,
    "collections: ['web-*']": /collections.0: takes no wildcard/u,
    "collections: ['env:prod']": /collections.0: collection id contains/u,
    "uses: ['env:']": /uses.0: environment name is empty/u,
    "uses: ['env:*']": /uses.0: takes no wildcard/u,
    'uses: [env: prod]': /uses.0: must be a collection's ID, or 'env:NAME' without a space/u,
    "uses: ['env: prod']": /uses.0: environment name begins or ends with white space/u,
    "uses: ['collection:db']": /uses.0: collection id contains/u,
    "secret_refs: ['']": /secret_refs.0: is empty, so it would match every secret/u,
    "secret_refs: ['web/*']": /secret_refs.0: is a prefix/u,
    [`services: [${'a,'.repeat(1001)}]`]: /web.services: has more than 1000 entries/u,
  });
});

test("a mistake in the teams' names is named", () => {
  const buildTeams = (count: number, fields: string) =>
    Array.from({ length: count }, (_, index) => `t${index}: {${fields}}`).join(', ');
  assertMistakes((teams) => readYaml(`teams: ${teams}`), {
    '[web, db]': /sign_in.teams: must be a mapping/u,
    '{web team: {}}': /sign_in.teams.web team: a team name must/u,
    '{__proto__: {collections: [db]}}': /sign_in.teams.__proto__: a team name must/u,
    '{web: [web]}': /sign_in.teams.web: must be a mapping/u,
    '{web: {}, web: {}}': /unique/u,
    [`{${buildTeams(201, '')}}`]: /sign_in.teams: has more than 200 teams/u,
    [`{${buildTeams(6, `uses: [${'a,'.repeat(1000)}]`)}}`]: /sign_in.teams: has more than 5000 entries/u,
  });
});

test('two teams can never own the same minion, service or collection', () => {
  const read = (text: string) => {
    const [field, web, db] = text.split(' ');
    return readYaml(`teams: {web: {${field}: ['${web}']}, db: {${field}: ['${db}']}}`);
  };
  const overlap = /sign_in.teams.db.\w+.0: .+ overlaps .+ of the team web/u;
  assertMistakes(read, {
    'minions m1/web-* m1/*-prod': overlap,
    'minions m1/web-* m1/web-db-*': overlap,
    'minions */web-1 m1/web-*': overlap,
    'minions m1/a m1/a': overlap,
    'minions m1/* *1/db': overlap,
    'services * db-cron': overlap,
    'collections shop shop': overlap,
    'minions m1/* m2/*': /^accepted$/u,
    'minions m1/web-* m1/db-*': /^accepted$/u,
    'minions m1/*-web m1/*-db': /^accepted$/u,
    'minions m1/ab*ba m1/aba': /^accepted$/u,
    'uses monitoring monitoring': /^accepted$/u,
  });
});

test('a role line names a declared team, and nothing else', () => {
  const people = 'people: {issuer: "https://id.example", client_id: c, roles';
  assertMistakes((line) => readYaml(`teams: {web: {}}, ${people}: [{group: g, ${line}}]}`), {
    'role: editor, team: web': /^accepted$/u,
    'role: editor, team: wbe': /people.roles.0.team: the team wbe is not declared.*the teams are web/u,
    'role: editor, team: constructor': /people.roles.0.team: the team constructor is not declared/u,
    'role: editor, team: ': /people.roles.0.team: a team name must/u,
    'role: editor, team: [web]': /people.roles.0.team: must be the name of one team/u,
    'role: editor, teams: [web]': /people.roles.0: unknown key "teams"/u,
    'role: editor, team: web, name_prefixes: [a]': /people.roles.0: a role has either a team or a scope/u,
    'role: admin, team: web': /people.roles.0: admin and auditor roles cannot have a team/u,
  });
  const rule = 'name: a, issuer: "https://a", claims: {sub: x}, roles: [{role: editor, team: web}]';
  assert.throws(() => readYaml(`ci: [{${rule}}]`), /sign_in.ci.0.roles.0.team: .*there are none/u);
});

test('SIGN_IN_FILE is checked in the same way', () => {
  const rule = '"name": "a", "issuer": "https://a", "claims": {"sub": "x"}';
  assertMistakes(readJson, {
    '"teams": {"web": {"minions": ["m1/web-*", "m1/web-1"]}}': /^accepted$/u,
    '"teams": {"__proto__": {}}': /sign-in.json: teams.__proto__: a team name must/u,
    '"teams": {"web": {},\n"web": {}}': /sign-in.json: not valid JSON: .*line 2/u,
    '"teams": {\n"web": {},}': /sign-in.json is not JSON \(line 2 column 11\)/u,
    '"max_token_days": 1, "max_token_days": 2': /^accepted$/u,
    '"teams": {"web": null}': /teams.web: must be a mapping/u,
    '"teams": {"a": {"services": ["*"]}, "b": {"services": ["x"]}}': /teams.b.services.0: x overlaps \*/u,
    [`"ci": [{${rule}, "roles": [{"role": "editor", "team": "web"}]}]`]: /ci.0.roles.0.team: the team web/u,
    [`"ci": [{${rule}, "roles": [{"role": "editor", "team": null}]}]`]: /ci.0.roles.0.team: must be/u,
  });
});

test('SIGN_IN_FILE may start with a byte order mark', () => {
  const text = '{"url": "https://pillars.example", "teams": {"web": {"minions": ["m1/web-*"]}}}';
  const settings = readSignInSettings(writeFile('sign-in.json', `\ufeff${text}`));
  assert.deepEqual(settings?.teams?.web?.minions, ['m1/web-*']);
});

test('colonnade.yaml and SIGN_IN_FILE may be UTF-16, but not Latin-1', () => {
  for (const [name, text, read] of [
    ['colonnade.yaml', 'hosts: [a] # é', readDeployConfig],
    [
      'sign-in.json',
      '{"url": "https://pillars.example", "teams": {"web": {"minions": ["m1/é*"]}}}',
      readSignInSettings,
    ],
  ] as const) {
    const file = writeFile(name, text);
    const expected = read(file);
    writeFileSync(file, `\ufeff${text}`, 'utf16le');
    assert.deepEqual(read(file), expected);
    writeFileSync(file, text, 'latin1');
    assert.throws(() => read(file), new RegExp(`${name}.* save it as UTF-8`, 'u'));
  }
});

// Sign-ins, repositories, schemas, protections and open proposals.
import assert from 'node:assert/strict';
import { importRecords, requestMerge } from './estate.ts';
import type { StoredFormat } from './format.ts';

export const ESTATE_FILES: StoredFormat = {
  name: 'a repository, its files and a schema',
  since: '0.3',
  routes: ['/repositories', '/schemas'],
  async write(release) {
    await release.shell(`colonnade review enable
colonnade collection create site
echo '{workers: 16, connections: !ref "nginx:workers", key: !secret in git}' | colonnade pillar create nginx --collection site --as yaml
colonnade minion set east site-1 --collection site
echo '{type: object, properties: {workers: {type: integer}}}' > schema.yaml
colonnade schema set nginx --collection site --schema schema.yaml
colonnade repository create main --collection site
git init --quiet .; colonnade pull estate --repository main; commit estate 'Pull the estate'; colonnade apply estate`);
    return async (site) => {
      await site.shell(`colonnade plan estate --check
sed -i 's/workers: 16/workers: 32/' estate/collections/site.yaml; commit estate 'Add workers'; colonnade apply estate`);
      const { nginx } = await requestMerge(site, 'site-1');
      assert.deepEqual(nginx, { workers: 32, connections: 32, key: 'in git' });
      await assert.rejects(
        site.shell('colonnade pillar set nginx --collection site --field workers --value many --force'),
        /integer/u,
      );
    };
  },
};

export const PROPOSALS: StoredFormat = {
  name: 'a protection, a sign-in and open proposals',
  since: '0.3',
  routes: ['/protections', '/proposals'],
  async write(release) {
    await release.shell(`for name in note memo; do printf 'Open at noon' | colonnade pillar create $name --collection prod --secret; done
colonnade protection set prod --collection prod --approver ann
propose unseal pillar unseal note --collection prod --yes
propose port pillar set db --collection prod --field port --value 5433
propose waiting pillar unseal memo --collection prod --yes
for name in unseal port; do as_ann colonnade proposal approve "$(cat $name)" --yes; done`);
    return async (site) => {
      await assert.rejects(site.shell('colonnade pillar set db --collection prod --value 1'), /--propose/u);
      await assert.rejects(site.shell('colonnade proposal apply "$(cat waiting)"'), /approval/u);
      const values =
        await site.shell(`{ for name in port unseal; do colonnade proposal apply "$(cat $name)"; done
as_ann colonnade proposal approve "$(cat waiting)" --apply --yes; } >&2
for name in db note memo; do colonnade pillar get $name --collection prod --value-only; done`);
      assert.match(values, /5433.*Open at noon.*Open at noon/su);
    };
  },
};

/** The approval covers everything that the minion gets: a removed key, grains, a secret and a certificate. */
export const PROPOSAL_FACTS: StoredFormat = {
  name: "a proposal's facts",
  since: '0.4',
  async write(release) {
    await release.shell(`colonnade collection create edge
sed s/app.svc/edge.svc/ app.yaml > edge.yaml; colonnade pillar create app --collection edge --value-file edge.yaml
colonnade protection set edge --collection edge --approver ann
propose join minion set east edge-2 --collection edge
as_ann colonnade proposal approve "$(cat join)" --yes`);
    return async (site) => {
      await site.shell('colonnade proposal apply "$(cat join)"');
      assert.equal((await requestMerge(site, 'edge-2')).app.password, 'correct horse');
    };
  },
};

/** An editor may not move secrets, so the proposal stores the move, and the reference that it takes along. */
export const MOVES: StoredFormat = {
  name: 'a proposed move of a secret',
  since: '0.5',
  async write(release) {
    await importRecords(
      release,
      `{"kind": "collection", "id": "vault", "name": "vault"}
{"kind": "minion", "master": "east", "id": "vault-1", "collections": ["vault"]}`,
    );
    await release.shell(`echo '{db: {pin: !secret open sesame, again: !secret-ref "safe:spare"}, spare: !secret other}' | colonnade pillar create safe --collection vault --as yaml
colonnade token create token/editor --role editor --save editor
colonnade repository create vault --collection vault; colonnade pull vault --repository vault
sed -i 's/ db:/ database:/' vault/collections/vault.yaml
echo 'moved: [{from: "collection vault safe:db", to: "collection vault safe:database"}]' >> vault/estate.yaml
commit vault 'Rename a field'
as editor colonnade apply vault --json | jq -er .id > move`);
    return async (site) => {
      await site.shell('colonnade proposal apply "$(cat move)"');
      const { safe } = await requestMerge(site, 'vault-1');
      assert.deepEqual(safe, { database: { pin: 'open sesame', again: 'other' }, spare: 'other' });
    };
  },
};

/** A revert restores a secret only if the repository already owned its scope, however it has grown since. */
export const SCOPE_TICKS: StoredFormat = {
  name: 'the time at which a repository got each scope',
  since: '0.7',
  async write(release) {
    await release.shell(`colonnade master create first --env stage >/dev/null
colonnade repository create stages --env stage
printf reverted | colonnade pillar create token --env stage --secret
colonnade pull stages --repository stages; cp stages/envs/stage.yaml stage.yaml
echo 'pillars: {}' > stages/envs/stage.yaml; commit stages 'Remove the token'; colonnade apply stages
colonnade master delete first --yes; colonnade master create second --env stage --env test >/dev/null
colonnade repository set stages --env stage --env test`);
    return async (site) => {
      await site.shell(`colonnade pull stages; mkdir -p stages/envs; cp stage.yaml stages/envs
commit stages 'Revert the removal'; colonnade apply stages`);
      assert.match(await site.shell('colonnade pillar reveal token --env stage'), /^reverted/u);
    };
  },
};

/** Only the history says which lookup secrets a commit contained, until an apply has listed them. */
export const APPLIED_LOOKUPS: StoredFormat = {
  name: 'a lookup secret that an apply wrote',
  since: '0.7',
  async write(release) {
    await release.shell(`colonnade collection create mail; colonnade repository create mail --collection mail
colonnade pull mail --repository mail; cp mail/collections/mail.yaml mail.yaml
echo 'hidden: {colonnade_secret/smtp: !generate {type: password}}' > mail/collections/mail.yaml
commit mail 'Add a password'; colonnade apply mail
printf manual | colonnade pillar create colonnade_secret/imap --collection mail --hidden --secret`);
    return async (site) => {
      const plan = await site.shell(`cp mail.yaml mail/collections
echo 'drop_generated: [colonnade_secret/smtp]' >> mail/estate.yaml
commit mail 'Revert the password'; colonnade apply mail`);
      assert.match(plan, /omit 1 hidden pillar.*colonnade_secret\/imap.*1 to delete/su);
    };
  },
};

// Each commit starts from a pull, and makes one edit to the files.
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  type Content,
  type Estate,
  getAddress,
  getField,
  isLookupName,
  listSecrets,
  mapMarkers,
  type Pillar,
  parseAddress,
  putPillar,
  SECRETS_COLLECTION,
} from '../estate.ts';
import { getFileAddress, isInRepository, toFileScope } from '../files.ts';
import { type Commit, type FileRecord, need, type Run } from '../run.ts';
import { findOwner, type User } from '../users.ts';
import { chooseMove, moveCollection, type Placement } from './collections.ts';
import { chooseContent, chooseNewAddress, GENERATE, writeContent } from './contents.ts';
import { findDeparture } from './history.ts';
import { ADMIN_ONLY, type Chooser, defineOperation, IF_MATCH, type Performer } from './operation.ts';

const REPOSITORIES: Record<string, { settings: object; users: User[] }> = {
  web: { settings: { team: 'web' }, users: ['web', 'web', 'web-editor', 'both', 'admin'] },
  db: { settings: { team: 'db' }, users: ['db', 'db', 'both', 'editor'] },
  shared: {
    settings: { owns: [{ kind: 'root' }, { kind: 'collection', id: SECRETS_COLLECTION }] },
    users: ['admin', 'editor'],
  },
};
const APPLY = ['POST /estate-files/apply'];

type InRepository = { repository: string };
type AtPillar = InRepository & { pillar: string };

const listUsers = ({ repository }: InRepository) => need(REPOSITORIES[repository]).users;
const findRepository = (estate: Estate, scope: string) =>
  need(Object.keys(estate.repositories).find((id) => isInRepository(estate, id, scope)));
const locate = ({ estate }: Chooser, pillar: string) => ({
  repository: findRepository(estate, parseAddress(pillar).scope),
  pillar,
});

/** Puts a pillar into the files or takes it out, and applies them. */
function commitPillar(
  estate: Estate,
  { repository, pillar: address }: AtPillar,
  pillar: Pillar | undefined,
): void {
  const { applied } = need(estate.repositories[repository]);
  need(isInRepository(estate, repository, parseAddress(address).scope));
  const existing = estate.pillars[address];
  if (pillar !== undefined) putPillar(estate, pillar);
  else if (
    !need(existing).hidden ||
    (isLookupName(need(existing).name) && applied.includes(need(existing).id))
  )
    delete estate.pillars[address];
  recordApplied(estate, repository, pillar === undefined ? address : undefined);
}

function recordApplied(estate: Estate, repository: string, omitted?: string): void {
  const inFiles = (pillar: Pillar) =>
    isInRepository(estate, repository, pillar.scope) && getAddress(pillar) !== omitted;
  estate.repositories[repository] = {
    applied: Object.values(estate.pillars)
      .filter(inFiles)
      .map(({ id }) => id),
  };
}

function replacePillar(records: FileRecord[], address: string, pillar: Pillar | undefined): FileRecord[] {
  const others = records.filter((record) => record.kind !== 'pillar' || getFileAddress(record) !== address);
  if (pillar === undefined) return others;
  const form = mapMarkers(pillar.value, ({ tag, text }) =>
    tag === '!generate' ? GENERATE : { [tag]: tag === '!secret' ? null : text },
  );
  const { scope, name, hidden } = pillar;
  return [...others, { kind: 'pillar', scope: toFileScope(scope), name, form, hidden }];
}

/** Listing any other path would make a revert generate a new value, instead of restoring the earlier one. */
function listDroppedGenerated({ before, after }: NonNullable<Commit['edit']>): string[] {
  if (before === undefined) return [];
  return listSecrets(before)
    .filter(({ tag, text, path }) => tag === '!generate' && getField(after?.value, [...path, tag]) !== text)
    .map(({ path }) => [before.name, ...path].join(':'));
}

async function applyCommit(
  { run, step, after, evidence, read, write }: Performer,
  repository: string,
  editFiles: (records: FileRecord[]) => FileRecord[],
  edit?: Commit['edit'],
) {
  const pulled = await read({ route: 'GET /estate-files', query: { repository } });
  if (pulled.status !== 200) return pulled;
  const [{ seen }, ...unedited] = pulled.body;
  const records = editFiles(unedited);
  const commit = hash('sha1', String(step.n));
  const { body: view } = await read({ route: 'GET /repositories/:id', params: { id: repository } });
  const head = {
    kind: 'head',
    records: records.length,
    seen,
    repository,
    commit,
    after: view.applied?.commit,
    drop_generated: edit ? listDroppedGenerated(edit) : [],
  };
  const response = await write({ route: 'POST /estate-files/apply', body: [head, ...records] });
  if (response.status !== 200) return response;
  evidence.reports.push({
    user: step.user,
    source: 'the plan',
    body: response.body,
    before: run.estate,
    after,
  });
  run.commits.set(repository, { head: { ...head, after: commit }, records, edit });
  return response;
}

function applyPillarCommit(
  performer: Performer,
  { repository, pillar: address }: AtPillar,
  after: Pillar | undefined,
) {
  const edit = { n: performer.step.n, address, before: performer.run.estate.pillars[address], after };
  return applyCommit(performer, repository, (records) => replacePillar(records, address, after), edit);
}

/** A revert is offered only while nobody has touched the pillar since, because it would otherwise conflict. */
function findRevertible(run: Run, repository: string) {
  const { commits, estate, versions } = run;
  const edit = commits.get(repository)?.edit;
  if (edit === undefined) return undefined;
  const { n, address, before, after } = edit;
  const getContent = (pillar?: Pillar) => pillar && { ...pillar, id: '' };
  const isTouched =
    !isDeepStrictEqual(getContent(estate.pillars[address]), getContent(after)) ||
    (before !== undefined && before.id in estate.purged) ||
    (findDeparture(run, parseAddress(address).scope) ?? n) > n ||
    versions.some(
      (version) =>
        version.n > n && (version.pillar.id === before?.id || getAddress(version.pillar) === address),
    );
  return isTouched ? undefined : edit;
}

export const GIT_OPERATIONS = {
  createRepository: defineOperation<InRepository>({
    routes: ['POST /repositories'],
    weight: 3,
    choose: ({ estate, one }) => ({
      repository: one(Object.keys(REPOSITORIES).filter((id) => !(id in estate.repositories))),
    }),
    users: ADMIN_ONLY,
    change(estate, { repository }) {
      estate.repositories[repository] = need(!(repository in estate.repositories) && { applied: [] });
    },
    perform: ({ repository: id }, { write }) =>
      write({ route: 'POST /repositories', body: { id, ...REPOSITORIES[id]?.settings } }),
  }),
  updateRepository: defineOperation<InRepository>({
    routes: ['PUT /repositories/:id'],
    weight: 0.3,
    choose: ({ estate, one }) => ({ repository: one(Object.keys(estate.repositories)) }),
    users: ADMIN_ONLY,
    perform: ({ repository: id }, { write }) =>
      write({
        route: 'PUT /repositories/:id',
        params: { id },
        headers: IF_MATCH,
        body: REPOSITORIES[id]?.settings,
      }),
  }),
  deleteRepository: defineOperation<InRepository>({
    routes: ['DELETE /repositories/:id'],
    weight: 0.3,
    choose: ({ estate, one }) => ({ repository: one(Object.keys(estate.repositories)) }),
    users: ADMIN_ONLY,
    change: (estate, { repository }) =>
      void (need(estate.repositories[repository]) && delete estate.repositories[repository]),
    perform({ repository: id }, { run, write }) {
      run.commits.delete(id);
      return write({ route: 'DELETE /repositories/:id', params: { id }, headers: IF_MATCH });
    },
  }),
  commitWrite: defineOperation<AtPillar & Content>({
    routes: APPLY,
    weight: 9,
    checksReferences: true,
    choose(chooser) {
      const { estate, chance, one } = chooser;
      const pillar = chance(0.6) ? chooseNewAddress(chooser) : one(Object.keys(estate.pillars));
      const content = chooseContent(chooser, pillar);
      // Files hold no secrets.
      need(
        !content.isWhole &&
          listSecrets(content).every(({ tag, text }) => tag === '!generate' || text === null),
      );
      return { ...locate(chooser, pillar), ...content };
    },
    users: listUsers,
    change(estate, args, { n }) {
      writeContent(estate, args.pillar, args, n);
      commitPillar(estate, args, estate.pillars[args.pillar]);
    },
    perform: (args, performer) => applyPillarCommit(performer, args, performer.after.pillars[args.pillar]),
  }),
  commitDeletion: defineOperation<AtPillar>({
    routes: APPLY,
    weight: 2,
    checksReferences: true,
    choose: (chooser) => locate(chooser, chooser.one(Object.keys(chooser.estate.pillars))),
    users: listUsers,
    change: (estate, args) => commitPillar(estate, args, undefined),
    perform: (args, performer) => applyPillarCommit(performer, args, undefined),
  }),
  commitMove: defineOperation<InRepository & Placement>({
    routes: APPLY,
    weight: 1.5,
    checksReferences: true,
    choose(chooser) {
      const { estate } = chooser;
      const move = chooseMove(chooser);
      const repository = findRepository(estate, `collection ${move.id}`);
      return need(findOwner(estate, `collection ${move.parent}`) === repository && { repository, ...move });
    },
    users: listUsers,
    change(estate, args) {
      need(isInRepository(estate, args.repository, `collection ${args.id}`));
      moveCollection(estate, args);
      recordApplied(estate, args.repository);
    },
    perform: ({ repository, id, parent }, performer) =>
      applyCommit(performer, repository, (records) =>
        records.map((record) =>
          record.kind === 'collection' && record.id === id ? { ...record, parent } : record,
        ),
      ),
  }),
  revertCommit: defineOperation<InRepository>({
    routes: APPLY,
    weight: 3,
    checksReferences: true,
    choose: ({ run, one }) => ({
      repository: one([...run.commits.keys()].filter((id) => findRevertible(run, id))),
    }),
    users: listUsers,
    change(estate, { repository }, { run, n }) {
      const { address, before } = need(findRevertible(run, repository));
      const id = estate.pillars[address]?.id ?? `p${n}`;
      commitPillar(estate, { repository, pillar: address }, before && { ...before, id });
    },
    perform({ repository }, performer) {
      const { address, before } = need(findRevertible(performer.run, repository));
      return applyPillarCommit(performer, { repository, pillar: address }, before);
    },
  }),
};

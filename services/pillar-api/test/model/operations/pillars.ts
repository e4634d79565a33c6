import assert from 'node:assert/strict';
import {
  type Content,
  type Estate,
  getAddress,
  getField,
  listSecrets,
  mapMarkers,
  type Pillar,
  parseAddress,
  putPillar,
} from '../estate.ts';
import { need, type Run, recordObtained } from '../run.ts';
import { listReaders } from '../users.ts';
import {
  chooseContent,
  chooseNewAddress,
  choosePillar,
  chooseScope,
  isPlain,
  listRelatives,
  toContentFields,
  toTarget,
  writeContent,
} from './contents.ts';
import { defineOperation, IF_MATCH, type Performer } from './operation.ts';

type AtPillar = { pillar: string };

export const getPid = (run: Run, address: string) => need(run.stored.get(address)).pid;

export const writeToPillar = ({ run, write }: Performer, route: string, address: string, body?: object) =>
  write({ route, params: { pid: getPid(run, address) }, headers: IF_MATCH, body });

function update(estate: Estate, address: string, change: (pillar: Pillar) => Partial<Pillar>): void {
  const pillar = need(estate.pillars[address]);
  delete estate.pillars[address];
  const updated = { ...pillar, ...change(pillar) };
  need(!(getAddress(updated) in estate.pillars));
  putPillar(estate, updated);
}

const findSecret = (content: Content, tag: string) =>
  listSecrets(content).find((secret) => secret.tag === tag);

export const PILLAR_OPERATIONS = {
  createPillar: defineOperation<AtPillar & Content>({
    routes: ['POST /pillars'],
    weight: 14,
    checksReferences: true,
    choose(chooser) {
      const pillar = chooseNewAddress(chooser);
      return { pillar, ...chooseContent(chooser, pillar) };
    },
    change(estate, args, { n }) {
      need(!(args.pillar in estate.pillars));
      writeContent(estate, args.pillar, args, n);
    },
    perform(args, { write }) {
      const { scope, name } = parseAddress(args.pillar);
      return write({ route: 'POST /pillars', body: { ...toTarget(scope), name, ...toContentFields(args) } });
    },
  }),
  editPillar: defineOperation<AtPillar & Content>({
    routes: ['PUT /pillars/:pid', 'PUT /pillars/:pid/outline', 'POST /pillars/:pid/replace'],
    weight: 12,
    checksReferences: true,
    choose(chooser) {
      const pillar = choosePillar(chooser);
      return { pillar, ...chooseContent(chooser, pillar) };
    },
    change(estate, args, { n }) {
      need(need(estate.pillars[args.pillar]).isWhole === Boolean(args.isWhole));
      writeContent(estate, args.pillar, args, n);
    },
    perform(args, performer) {
      const { pillar, value, hidden = false } = args;
      const send = (route: string, body: object) => writeToPillar(performer, route, pillar, body);
      if (args.isWhole) return send('POST /pillars/:pid/replace', { value: toContentFields(args).value });
      if (isPlain(args) && isPlain(need(performer.run.estate.pillars[pillar])))
        return send('PUT /pillars/:pid', { value });
      return send('PUT /pillars/:pid/outline', { outline: value, hidden });
    },
  }),
  /** Exchanges the texts of two list items, so that a stored secret gets another path. */
  swapFields: defineOperation<AtPillar>({
    routes: ['PUT /pillars/:pid/outline'],
    weight: 1,
    choose: (chooser) => ({ pillar: choosePillar(chooser, ({ value }) => Array.isArray(value)) }),
    change: (estate, { pillar }) => update(estate, pillar, ({ value }) => ({ value: swapTexts(value) })),
    async perform({ pillar }, performer) {
      const { run } = performer;
      const params = { pid: getPid(run, pillar) };
      const { body } = await run.world.send('admin', { route: 'GET /pillars/:pid', params });
      return await writeToPillar(performer, 'PUT /pillars/:pid/outline', pillar, {
        outline: swapTexts(body.outline),
      });
    },
  }),
  deletePillar: defineOperation<AtPillar>({
    routes: ['DELETE /pillars/:pid'],
    weight: 6,
    checksReferences: true,
    choose: (chooser) => ({ pillar: choosePillar(chooser) }),
    change: (estate, { pillar }) => void (need(estate.pillars[pillar]) && delete estate.pillars[pillar]),
    perform: ({ pillar }, performer) => writeToPillar(performer, 'DELETE /pillars/:pid', pillar),
  }),
  renamePillar: defineOperation<AtPillar & { name: string }>({
    routes: ['POST /pillars/:pid/rename'],
    weight: 3,
    checksReferences: true,
    choose(chooser) {
      const pillar = choosePillar(chooser);
      const { name } = parseAddress(pillar);
      return { pillar, name: chooser.one(listRelatives(name).filter((other) => other !== name)) };
    },
    change: (estate, { pillar, name }) => update(estate, pillar, () => ({ name })),
    perform: ({ pillar, name }, performer) =>
      writeToPillar(performer, 'POST /pillars/:pid/rename', pillar, { name }),
  }),
  movePillar: defineOperation<AtPillar & { to: string }>({
    routes: ['POST /pillars/:pid/move'],
    weight: 4,
    checksReferences: true,
    choose(chooser) {
      const pillar = choosePillar(chooser);
      const to = chooseScope(chooser);
      return chooser.one(parseAddress(pillar).scope === to ? [] : [{ pillar, to }]);
    },
    change: (estate, { pillar, to }) => update(estate, pillar, () => ({ scope: to })),
    perform: ({ pillar, to }, performer) =>
      writeToPillar(performer, 'POST /pillars/:pid/move', pillar, toTarget(to)),
  }),
  seal: defineOperation<AtPillar>({
    routes: ['POST /pillars/:pid/seal'],
    weight: 1,
    checksReferences: true,
    choose: (chooser) => ({
      pillar: choosePillar(chooser, (content) => isPlain(content) && typeof content.value === 'string'),
    }),
    change: (estate, { pillar }) =>
      update(estate, pillar, (plain) => ({
        value: { '!secret': need(isPlain(plain) && plain.value) },
        isWhole: true,
      })),
    perform: ({ pillar }, performer) => writeToPillar(performer, 'POST /pillars/:pid/seal', pillar),
  }),
  unseal: defineOperation<AtPillar>({
    routes: ['POST /pillars/:pid/unseal'],
    weight: 1,
    choose: (chooser) => ({ pillar: choosePillar(chooser, ({ isWhole }) => isWhole === true) }),
    change: (estate, { pillar }) =>
      update(estate, pillar, ({ value, isWhole }) => ({
        value: need(isWhole && getField(value, ['!secret'])),
        isWhole: false,
      })),
    perform: ({ pillar }, performer) => writeToPillar(performer, 'POST /pillars/:pid/unseal', pillar, {}),
  }),
  rotate: defineOperation<AtPillar>({
    routes: ['POST /pillars/:pid/rotate'],
    weight: 2,
    choose: (chooser) => ({
      pillar: choosePillar(chooser, (content) => findSecret(content, '!generate') !== undefined),
    }),
    change: (estate, { pillar }, { n }) =>
      update(estate, pillar, ({ value }) => ({
        value: mapMarkers(value, ({ tag, text }) => ({ [tag]: tag === '!generate' ? `g${n}` : text })),
      })),
    perform: ({ pillar }, performer) => writeToPillar(performer, 'POST /pillars/:pid/rotate', pillar, {}),
  }),
  reveal: defineOperation<AtPillar>({
    routes: ['POST /pillars/:pid/reveal'],
    weight: 3,
    choose: ({ estate, one }) => ({
      pillar: getAddress(
        one(Object.values(estate.pillars).filter((pillar) => listSecrets(pillar).length > 0)),
      ),
    }),
    users: ({ pillar }, { estate }) => listReaders(estate, parseAddress(pillar)),
    async perform({ pillar: address }, { run, step, write }) {
      const pillar = need(run.estate.pillars[address]);
      const { tag, text, path } = need(listSecrets(pillar)[0]);
      const query: Record<string, string> = path.length > 0 ? { field: path.join(':') } : {};
      const params = { pid: getPid(run, address) };
      const response = await write({ route: 'POST /pillars/:pid/reveal', params, query });
      if (response.status !== 200) return response;
      assert.ok(listReaders(run.estate, pillar).includes(step.user), 'the user may not reveal this');
      const expected = tag === '!secret' ? text : (run.generated.get(text) ?? response.body.value);
      assert.equal(response.body.value, expected, 'the revealed value is wrong');
      if (tag === '!generate') run.generated.set(text, expected);
      recordObtained(run, `user ${step.user}`, [text]);
      return response;
    },
  }),
};

function swapTexts<T>(list: T): T {
  const [first, second] = need(Array.isArray(list) && list);
  return [
    { ...first, text: second.text },
    { ...second, text: first.text },
  ] as T;
}

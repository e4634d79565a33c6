import assert from 'node:assert/strict';
import { type Content, parseAddress } from '../estate.ts';
import { need } from '../run.ts';
import { chooseMove, moveCollection, type Placement } from './collections.ts';
import {
  chooseContent,
  chooseNewAddress,
  choosePillar,
  toContentFields,
  toTarget,
  writeContent,
} from './contents.ts';
import { chooseMemberships, type Memberships, setMemberships, splitKey } from './minions.ts';
import { defineOperation } from './operation.ts';

type Import = { write: Content & { pillar: string }; join?: Memberships; move?: Placement };

export const IMPORT_OPERATIONS = {
  import: defineOperation<Import>({
    routes: ['POST /import'],
    weight: 4,
    choose(chooser) {
      const pillar = chooser.chance(0.5) ? choosePillar(chooser) : chooseNewAddress(chooser);
      return {
        write: { pillar, ...chooseContent(chooser, pillar) },
        ...(chooser.chance(0.3) && {
          join: chooseMemberships(chooser, chooser.one(Object.keys(chooser.estate.minions))),
        }),
        ...(chooser.chance(0.3) && { move: chooseMove(chooser) }),
      };
    },
    users: () => ['admin', 'admin', 'editor'],
    change(estate, { write, join, move }, { n }) {
      need((estate.pillars[write.pillar]?.isWhole ?? Boolean(write.isWhole)) === Boolean(write.isWhole));
      writeContent(estate, write.pillar, write, n);
      if (join) setMemberships(estate, join);
      if (move) moveCollection(estate, move);
    },
    async perform({ write: content, join, move }, { run, step, after, evidence, read, write }) {
      const { scope, name } = parseAddress(content.pillar);
      // A plain value would leave a hidden pillar hidden.
      const fields = run.estate.pillars[content.pillar]?.hidden
        ? { outline: content.value, hidden: content.hidden ?? false }
        : toContentFields(content);
      const body = [
        ...(move ? [{ kind: 'collection', id: move.id, name: move.id, parent_id: move.parent }] : []),
        ...(join ? [{ kind: 'minion', ...splitKey(join.minion), collections: join.collections }] : []),
        { kind: 'pillar', ...toTarget(scope), name, ...fields },
      ];
      const query = { replace_secrets: 'true', force: String(step.way === 'force') };
      const preview = await read({
        route: 'POST /import',
        query: { ...query, dry_run: 'true', effects: 'true' },
        body,
      });
      if (preview.body.acceptable)
        evidence.reports.push({
          user: step.user,
          source: 'the dry run',
          body: preview.body,
          before: run.estate,
          after,
        });
      const response = await write({ route: 'POST /import', query, body });
      if (Object.keys(run.estate.protections).length === 0)
        assert.equal(
          response.status < 300,
          preview.body.acceptable === true,
          'the dry run and the import disagree',
        );
      return response;
    },
  }),
};

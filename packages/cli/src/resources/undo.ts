import { ColonnadeError } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { IF_MATCH_OPTION, readCondition } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { allFields, asObject, pillarFields, show, targetText, textOf } from '../terminal/answers.ts';
import { countOf } from '../terminal/option-values.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { diffLines } from './history.ts';
import { PILLAR_ARGUMENT, pillarPath, TARGET_OPTIONS, targetOf } from './target.ts';

/** Commands that take a change of one pillar back. */
export const UNDO = [
  defineCommand({
    path: 'pillar restore',
    summary: 'restore an earlier value, or a deleted pillar',
    details:
      'If several deleted pillars had this name and target, the one deleted last comes back. "pillar deleted" lists them.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      clock: {
        value: 'N',
        help: 'the version, as "history" shows it (default for a deleted pillar: its last)',
      },
      ...IF_MATCH_OPTION,
    },
    examples: [
      ['pillar restore motd --root --clock 42', 'an earlier value'],
      ['pillar restore old_motd --root', 'a deleted pillar'],
    ],
    async run(session, given) {
      const { clock, 'if-match': etag } = given.options;
      const wanted = clock === undefined ? undefined : BigInt(countOf('clock', clock));
      const api = session.api();
      const path = await pillarPath(api, given, { orDeleted: true });
      const { headers } = await readCondition(api, path, { etag, mayBeMissing: true });
      if (wanted === undefined && 'if-match' in headers)
        throw usageError(
          'the pillar is not deleted: give --clock, or revert its last change with "pillar undo"',
        );
      const tick =
        wanted ?? asObject(asObject((await api.call('GET', `${path}/diff`)).value).to).clock ?? null;
      await show(session, (await api.call('POST', `${path}/restore`, { tick }, headers)).value, pillarFields);
    },
  }),
  defineCommand({
    path: 'pillar undo',
    summary: 'revert the last change of a pillar',
    details:
      'It shows the change and asks. It reverts a new value, a rename, a move, a deletion or a creation. The undo is a change too, so a second undo reverts the first.',
    args: PILLAR_ARGUMENT,
    options: { ...TARGET_OPTIONS, ...YES_OPTION },
    examples: [
      ['pillar undo motd --root', 'shows the last change, and asks'],
      ['pillar undo motd --root --yes', 'without asking'],
    ],
    async run(session, given) {
      const api = session.api();
      const path = await pillarPath(api, given, { orDeleted: true });
      // Read before the diff, so that a later change makes the undo fail.
      const { headers } = await readCondition(api, path, { mayBeMissing: true });
      const diff = asObject((await api.call('GET', `${path}/diff`)).value);
      const { question, post } = planUndo(asObject(diff.from), asObject(diff.to));
      for (const line of ['the last change:', ...diffLines(diff)]) session.out.note(line);
      await confirm(question, given.options.yes);
      if (post !== undefined) {
        const { value } = await api.call('POST', `${path}/${post.action}`, post.body, headers);
        return await show(session, value, pillarFields);
      }
      await api.call('DELETE', path, undefined, headers);
      await show(session, { pid: diff.pid ?? null, deleted: true }, allFields);
    },
  }),
];

/** Without `post`, the pillar is deleted. */
type Undo = { question: string; post?: { action: 'restore' | 'rename' | 'move'; body: ValueObject } };

/** The request that reverts the change between two versions. @throws ColonnadeError `conflict` if no single request does */
function planUndo(from: ValueObject, to: ValueObject): Undo {
  const [name, oldName, target] = [textOf(to.name), textOf(from.name), targetOf(from)];
  const restore = ({ clock = null }: ValueObject) => ({ action: 'restore', body: { tick: clock } }) as const;
  const refuse = (why: string) => new ColonnadeError('conflict', `the last change cannot be undone: ${why}`);
  if (to.op === 'delete') return { question: `bring ${name} back`, post: restore(to) };
  if (to.op === 'create' || from.op === 'delete') return { question: `delete ${name}` };
  if (from.clock === to.clock) throw refuse('the history has no earlier version');
  if (from.is_secret !== to.is_secret)
    throw refuse(`use "colonnade pillar ${to.is_secret ? 'unseal' : 'seal'}"`);
  if (name === oldName && from.pillarenv === to.pillarenv)
    return { question: `give ${name} its value of clock ${textOf(from.clock)}`, post: restore(from) };
  if (to.op === 'move' && name !== oldName)
    return { question: `rename ${name} to ${oldName}`, post: { action: 'rename', body: { name: oldName } } };
  if (to.op === 'move' && target !== undefined)
    return { question: `move ${name} to ${targetText(from)}`, post: { action: 'move', body: target } };
  throw refuse('it changed more than the value; use "colonnade scope restore"');
}

import { ProposalWaits } from '@colonnade/api-client';
import { clipText, LIMITS, type Plan, quantity } from '@colonnade/contracts';
import { placeOfFile, SETTINGS_FILE } from '@colonnade/estate-files';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, refusal } from '../errors.ts';
import type { Session } from '../session.ts';
import { canAsk, confirm } from '../terminal/prompt.ts';
import { checkDigest } from './digest.ts';
import { readCommit, readWorkingTree } from './folder.ts';
import { findChanged, isAncestor, readHead } from './git.ts';
import { planMarkdown } from './plan-markdown.ts';
import { type PlacedPlan, planJson, planText, viewPlan } from './plan-view.ts';
import { checkFiles, planOfWrong, readApplied, requireDescent, sendFiles } from './send-files.ts';

const args = { folder: { help: 'the folder that "colonnade pull" wrote' } } as const;
const SHARED_OPTIONS = {
  format: {
    value: 'FORMAT',
    choices: ['text', 'markdown'],
    help: 'text (default), or markdown for a pull request',
  },
  'no-values': { help: 'show only what changes, not its values; for public repositories' },
  after: {
    value: 'COMMIT',
    help: 'the applied commit, if HEAD does not descend from it after a rewrite of the history',
  },
} as const;

type Looks = { format: 'text' | 'markdown' | undefined; 'no-values': boolean };

/** In the order in which they count. */
const EXIT_OF_PROBLEM: Readonly<Record<Plan['problems'][number]['code'], number>> = {
  invalid: EXIT.usage,
  forbidden: EXIT.denied,
  stale: EXIT.conflict,
  drift: EXIT.conflict,
  deletions: EXIT.refused,
  generated: EXIT.refused,
  broken: EXIT.refused,
  schema: EXIT.refused,
};

const planCommand = defineCommand({
  path: 'plan',
  summary: 'show what the files of a folder would change, also for each minion',
  details:
    'It reads the files as they are on the disk, and changes nothing. The exit code is 0 for a plan that can be applied, 2 for wrong files, 5 if it would overwrite changes made by hand, and 7 for broken references or schemas, or too many deletions.',
  args,
  options: {
    ...SHARED_OPTIONS,
    check: { help: 'exit with 8 if files and estate differ in any way, or a minion breaks a schema' },
  },
  examples: [
    ['plan estate', 'the changes, and their effects'],
    ['plan estate --format markdown', 'as a comment for a pull request'],
    ['plan estate --check', 'every night, to find changes made by hand'],
  ],
  async run(session, { args: { folder }, options }) {
    const files = checkFiles(folder, readWorkingTree(folder));
    if (files.problems.length > 0) return await showPlan(session, planOfWrong(files), options);
    const after = await readApplied(session, files);
    await requireDescent(folder, after, options.after);
    const plan = await sendFiles(session, files, { after, check: options.check });
    const code = await showPlan(session, plan, options);
    const findings = countChanges(plan) + (plan.misfits?.length ?? 0);
    return options.check && code !== EXIT.usage && findings > 0 ? EXIT.differs : code;
  },
});

const applyCommand = defineCommand({
  path: 'apply',
  summary: 'write the committed files of a folder to Colonnade, all or nothing',
  details:
    'It reads the commit HEAD, not the disk. On a terminal it shows the plan and asks. It deletes what the files lack. A commit that is older than the applied one changes nothing. The reason is the subject of the commit, unless you give one. If a protection holds the changes, they become a proposal, and the exit code is 9. The other exit codes are those of "plan".',
  args,
  options: {
    ...SHARED_OPTIONS,
    confirm: { value: 'DIGEST', help: 'apply only the plan with this digest' },
    yes: { short: 'y', help: 'do not ask on a terminal' },
  },
  examples: [['apply estate', 'the files as they are committed']],
  async run(given, { args: { folder }, options }) {
    checkDigest(options.confirm, 'plan');
    const { commit, subject } = await readHead(folder);
    const session = given.withReason(reasonOf(subject));
    const files = checkFiles(
      folder,
      await readCommit(folder, commit),
      `the commit ${commit.slice(0, 12)} of ${folder}`,
    );
    if (files.problems.length > 0) return await showPlan(session, planOfWrong(files), options);
    if (files.settings?.repository === undefined)
      throw refusal(
        `${SETTINGS_FILE} names no repository; create one with "colonnade repository create", and pull with --repository`,
      );
    await warnOfEdits(session, folder);
    const after = await readApplied(session, files);
    if (
      options.after === undefined &&
      after !== undefined &&
      after !== commit &&
      (await isAncestor(folder, commit, after))
    )
      return await tellOutdated(session, after);
    await requireDescent(folder, after, options.after);

    const plan = await sendFiles(session, files, { commit, after });
    if (plan.problems.length > 0) return await showPlan(session, plan, options);
    const asks =
      canAsk() && !options.yes && options.confirm === undefined && !session.json && countChanges(plan) > 0;
    if (asks) {
      await showPlan(session, plan, options);
      await confirm(`apply the commit ${commit.slice(0, 12)}`, false);
    }
    const done = await sendFiles(
      session,
      files,
      { commit, after },
      { confirm: asks ? plan.digest : options.confirm },
    ).catch(async (thrown: unknown) => {
      if (thrown instanceof ProposalWaits && !asks && !session.json) await showPlan(session, plan, options);
      throw thrown;
    });
    if (!asks) await showPlan(session, done, options);
    if (!session.json) session.out.note(`Applied ${commit.slice(0, 12)} at clock ${done.clock}.`);
    return EXIT.ok;
  },
});

export const PLAN_AND_APPLY = [planCommand, applyCommand];

function countChanges({ counts }: Plan): number {
  return counts.created + counts.updated + counts.deleted;
}

/** @returns the exit code */
async function showPlan({ out, json }: Session, plan: PlacedPlan, looks: Looks): Promise<number> {
  const view = viewPlan(plan, { values: !looks['no-values'] });
  if (json) await out.json(planJson(plan, { values: !looks['no-values'] }));
  else await out.line(looks.format === 'markdown' ? planMarkdown(view) : planText(view));
  const worst = Object.entries(EXIT_OF_PROBLEM).find(([code]) =>
    plan.problems.some((one) => one.code === code),
  );
  return worst?.[1] ?? EXIT.ok;
}

/** A reason is one short line. A character takes at most three bytes. */
function reasonOf(subject: string): string {
  return clipText(subject.replaceAll(/\p{Cc}/gu, ' '), Math.floor(LIMITS.reasonBytes / 3));
}

async function warnOfEdits({ out }: Session, folder: string): Promise<void> {
  const edited = ((await findChanged(folder, 'HEAD')) ?? []).filter(
    (file) => placeOfFile(file).kind !== 'ignored',
  );
  if (edited.length > 0)
    out.note(
      `warning: ${quantity(edited.length, 'file has', 'files have')} changes that are not committed, and are not applied: ${edited[0]}`,
    );
}

/** The jobs of two merges may run in the wrong order. The later commit holds the earlier one. */
async function tellOutdated({ out, json }: Session, applied: string): Promise<number> {
  if (json) await out.json(fromPlain({ outdated: true, applied }));
  else await out.line(`Nothing to do: the later commit ${applied.slice(0, 12)} is applied already.`);
  return EXIT.ok;
}

import type { Bus } from '@colonnade/bus';
import {
  estateRecordGenerationVerdicts,
  LIMITS,
  type MinionGenerationVerdict,
  startCall,
} from '@colonnade/contracts';
import { forEachConcurrently } from '../for-each.ts';
import { formatMinionName, type MinionName } from '../store/touched-targets.ts';
import { getPolicyFolders, readOrigin } from './policy-folders.ts';

/** A minion whose pillar compiled. `isServed` is true if its master serves generations. */
export type MinionPolicyDigest = { minion: MinionName; digest: string; clock: number; isServed: boolean };

export type GenerationOutcomeReport = {
  generation: string;
  /** The previous generation, unless this one has compiled every minion. */
  follows: string | undefined;
  compiled: readonly MinionPolicyDigest[];
  failed: readonly MinionName[];
};

const BUDGET_MS = 5000;
const FILE_CONCURRENCY = 8;

/**
 * Tells pillar-api what became of a generation's minions. A lost report needs no retry here, because pillar-api notices
 * the gap and asks for a generation of all minions.
 * @throws ColonnadeError `unavailable`
 */
export async function reportMinionOutcomes(
  bus: Pick<Bus, 'request'>,
  stateDir: string,
  report: GenerationOutcomeReport,
): Promise<void> {
  const { generation, follows } = report;
  const allVerdicts = await listVerdicts(stateDir, report);
  for (let offset = 0; offset === 0 || offset < allVerdicts.length; offset += LIMITS.pageRows) {
    const verdicts = allVerdicts.slice(offset, offset + LIMITS.pageRows);
    const end = offset + verdicts.length === allVerdicts.length ? { follows } : undefined;
    await bus.request(estateRecordGenerationVerdicts, { generation, verdicts, end }, startCall(BUDGET_MS));
  }
}

async function listVerdicts(
  stateDir: string,
  { compiled, failed }: GenerationOutcomeReport,
): Promise<MinionGenerationVerdict[]> {
  const verdicts = new Map<string, MinionGenerationVerdict>();
  await forEachConcurrently(compiled, FILE_CONCURRENCY, async ({ minion, digest, clock, isServed }) => {
    const { master, id } = minion;
    // Unchanged policies keep the ID of the generation that wrote them, and that is the ID that mergers report.
    const origin = isServed ? await readOrigin(getPolicyFolders(stateDir, master, id).current) : undefined;
    const accepted = origin?.generation;
    verdicts.set(formatMinionName(minion), {
      master,
      id,
      compiled: { digest, clock },
      accepted,
      is_rejected: false,
    });
  });
  for (const { master, id } of failed) {
    const name = formatMinionName({ master, id });
    verdicts.set(name, { ...verdicts.get(name), master, id, is_rejected: true });
  }
  return [...verdicts.values()];
}

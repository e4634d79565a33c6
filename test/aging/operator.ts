// An operator who reads `health`, does what it says, and does nothing else.
import assert from 'node:assert/strict';
import { createHealthClient } from '@colonnade/test-support/health';
import { sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type AgingClients, CI_TOKEN, readPillar } from './clients.ts';
import { DAY_MS, LONG_WAIT } from './installation.ts';

type Advice = {
  name: string;
  pattern: RegExp;
  follow(clients: AgingClients, quoted: string): Promise<unknown>;
};

/** A refresh's age comes from its file's time, which doesn't move, so every refresh looks overdue. */
const IGNORED_FINDING = /^Pillar refreshes: .* dropped/u;

const runQuoted: Advice['follow'] = ({ site }, command) => site.run(command);

export const ADVICE: readonly Advice[] = [
  { name: 'delete minions', pattern: /Delete retired minions with "colonnade ([^"]+)"/u, follow: runQuoted },
  {
    name: 'delete an enrollment',
    pattern: /If its host is retired, run "colonnade ([^"]+)"/u,
    follow: runQuoted,
  },
  {
    name: 'replace an API token',
    pattern: /token (\S+) expires.*Create a new token for that user.*"colonnade token delete"/u,
    async follow(clients, id) {
      clients.ciToken = (await sendOk(clients.site.admin, 'POST /tokens', CI_TOKEN)).token;
      await clients.site.run(`token delete ${id}`);
    },
  },
  {
    name: 'keep more audit files',
    pattern: /Raise AUDIT_LOG_MAXBACKUP to (\d+)/u,
    async follow({ site }, files) {
      site.env.AUDIT_LOG_MAXBACKUP = files;
      await site.restart();
    },
  },
  {
    name: 'wait for a day',
    pattern: /deleted by age/u,
    async follow(clients) {
      await clients.site.passTime(1.05 * DAY_MS);
      await readPillar(clients, 'db');
    },
  },
];

/**
 * Follows each piece of advice once, and waits for a clean report. A finding without known advice must clear by itself,
 * as those do that come from skipping days in an instant.
 * @returns the names of the advice that was followed
 */
export async function followHealthAdvice(clients: AgingClients): Promise<string[]> {
  const { site } = clients;
  const { fetchReport } = createHealthClient(site.admin.url, site.admin.token);
  // A report reuses evidence for three seconds, which may date from before the clients' work.
  await site.passTime(3000);
  const followed: string[] = [];
  const findNext = async () => {
    const { problems, warnings = [] } = await fetchReport();
    const findings = [...problems.map(({ title, detail }) => `${title}. ${detail}`), ...warnings];
    const lines = findings.filter((line) => !IGNORED_FINDING.test(line));
    const text = lines.join('\n');
    const remainingAdvice = ADVICE.filter(({ name }) => !followed.includes(name));
    const matches = lines.map((line) => remainingAdvice.find(({ pattern }) => pattern.test(line)));
    assert.ok(!matches.includes(undefined), text);
    return { advice: matches[0], text };
  };
  for (;;) {
    const description = `a clean report on day ${site.day()}, after the advice to [${followed.join(', ')}]`;
    const { advice, text } = await waitFor(description, findNext, { ...LONG_WAIT, everyMs: 500 });
    if (advice === undefined) return followed;
    await advice.follow(clients, advice.pattern.exec(text)?.[1] ?? '');
    followed.push(advice.name);
  }
}

import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { isRehearsal } from '../rehearsal.ts';
import { computeDigest } from '../text.ts';
import { deliverMessage, sendHeartbeat } from './deliver.ts';
import { composeMessage } from './message.ts';
import { observeProblems } from './observe.ts';
import { observePodRestarts } from './pod-restarts.ts';
import { isSaltNews, recordSaltDelivered, trackSalt } from './salt-news.ts';
import { findSendingHost } from './sender.ts';
import { type NotifyStateStore, readState, writeState } from './state.ts';
import {
  isOpen,
  listMentioned,
  recordDelivered,
  recordUndelivered,
  selectNews,
  trackProblems,
} from './track.ts';

/** A command that hangs may have delivered its message, so after this many attempts it runs only once in as many checks. */
const RETRY_CHECKS = 10;

/**
 * Checks the installation once, and runs the command in `notify` if there is news. A job calls this every minute.
 * @returns the message that was delivered, if any
 * @throws ColonnadeError `misconfigured` without `notify`, or `unavailable` if the message, the heartbeat or the state
 * could not be sent or saved
 */
export async function runWatcher(site: Installation, store: NotifyStateStore): Promise<string | undefined> {
  const { notify } = site.config;
  const host = site.jobHost;
  if (notify === undefined)
    throw new ColonnadeError(
      'misconfigured',
      'colonnade.yaml has no "notify". Add one, such as "notify: mail -s Colonnade ops@example.org"',
    );
  // Its command and its heartbeat are production's, and a heartbeat would hide an outage there.
  if (isRehearsal(site)) return undefined;
  const [state, observation, isSender] = await Promise.all([
    readState(store),
    observeProblems(site),
    host === undefined || findSendingHost(site, host).then((sender) => sender === host),
  ]);
  observation.problems.push(...(await observePodRestarts(site)));
  state.problems = trackProblems(state.problems, observation);
  const { salt, problems: observed } = observation;
  state.salt = trackSalt(state.salt, salt);
  const commandDigest = computeDigest(notify.command);
  const isFirst = isSender && state.announcedCommand !== commandDigest;
  const allNews = selectNews(state.problems, site.isCluster);
  const mentioned = new Set(listMentioned(allNews));
  const open = state.problems.filter((problem) => isOpen(problem) && !mentioned.has(problem));
  const context = { installation: describeInstallation(site), salt, open, observed, isFirst };
  const { text, news } = composeMessage({ ...context, ...allNews });
  const hasNews = isFirst || mentioned.size > 0 || isSaltNews(state.salt);
  const ownFixed = news.fixed.filter(({ isOwn }) => isOwn);
  let message: string | undefined;
  if (isSender && hasNews) message = text;
  else if (ownFixed.length > 0)
    message = composeMessage({ ...context, appeared: [], lasting: [], fixed: ownFixed }).text;
  const delivery = { cwd: site.dir, variables: site.config.settings.notify };
  recordUndelivered(allNews);
  if (message !== undefined) {
    const attempt = state.failure?.command === commandDigest ? state.failure.checks : 0;
    state.failure = { command: commandDigest, checks: attempt + 1 };
    // If nothing can be saved, stop here. Otherwise the same message would go out every minute.
    await writeState(store, state);
    if (attempt >= RETRY_CHECKS && attempt % RETRY_CHECKS !== 0)
      throw new ColonnadeError(
        'unavailable',
        'the command in "notify" keeps failing, and will be tried again soon',
      );
    await deliverMessage(notify.command, message, delivery);
  }
  recordDelivered(news, isSender);
  if (hasNews) state.salt = recordSaltDelivered(state.salt, salt);
  await writeState(store, Object.assign(state, { announcedCommand: commandDigest, failure: undefined }));
  // A failure above skips the heartbeat, so its receiver also raises the alarm if messages don't get through.
  if (isSender && notify.heartbeat !== undefined) await sendHeartbeat(notify.heartbeat, delivery);
  return message;
}

function describeInstallation({ url, config }: Installation): string {
  return config.kubernetes ? `${url} (${config.kubernetes})` : url;
}

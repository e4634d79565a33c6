import {
  ColonnadeError,
  clipText,
  decodeTree,
  encodeTree,
  type InventoryFacts,
  isBuiltFromGrains,
  LIMITS,
  toIsoTime,
  UNCHANGED_INVENTORY_ANNOTATION,
  type zInventory,
  zInventoryFacts,
  type zInventoryView,
} from '@colonnade/contracts';
import { digestInventory, type InventoryRecord } from '@colonnade/estate-store';
import { withStoredProperties } from '@colonnade/merge';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { valuesEqual } from '@colonnade/value';
import type { z } from 'zod';
import { requireInventorySender } from '../auth/rights.ts';
import { annotateAudit, recordAuditSummary } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { buildEstateEvent, buildInventoryEvent, getMinionPath } from '../estate/estate-events.ts';
import { buildEtag } from '../http/etag.ts';
import { hasPreference } from '../http/prefer.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import type { OnRefused } from '../http/refusal.ts';
import { type HandlerInput, implement, type Route } from '../http/route.ts';
import { completeAbsentGrains, readReportedGrains } from '../minions/absent-grains.ts';
import { draftInventoryDeletion } from '../minions/delete-inventory.ts';
import { readOwnPage, seesOnlyTeamMinions } from '../minions/own-pages.ts';
import { recordRefusedInventory } from '../minions/states/record.ts';
import type { RouteDeps } from './deps.ts';
import { toMinionPlace } from './minions.ts';

/**
 * Routes for inventories, which are the facts that minions report. A minion that has an inventory but is not registered
 * is pending, and registering it accepts it.
 */
export function inventoryRoutes({ estate, telemetry }: RouteDeps): readonly Route[] {
  const inventories = createRecordHandlers(estate, {
    noun: 'inventory',
    find: ({ master, id }: { master: string; id: string }) => estate.store.getInventory(master, id),
    view: toInventoryView,
    target: toMinionPlace,
    namedPlace: toMinionPlace,
    large: { getCursor: ({ master, id }) => `${master}/${id}`, getSizedValue: ({ facts }) => facts },
  });
  const notifyHooks = createFailurePublisher(estate, telemetry);
  return [
    {
      ...implement('POST /inventories', (input) => receiveInventory(estate, input)),
      onRefused(refusal) {
        // The minion still gets its pillar, so it is not failing.
        if (refusal.error.code === 'already_exists') return undefined;
        // The response doesn't wait for this, because the store may be the reason for the refusal.
        recordRefusedInventory(estate.store, refusal).catch((error) =>
          telemetry.jobFailed('noteRefusedInventory', error),
        );
        return notifyHooks(refusal);
      },
    },
    implement('GET /inventories', async (input) => {
      const { master, state } = input.query;
      const filter = {
        ...(master === undefined ? {} : { master }),
        ...(state === undefined ? {} : { accepted: state === 'accepted' }),
      };
      const { store } = estate;
      const { access } = input.principal;
      const ownSource = {
        master,
        read: (...request: Parameters<typeof store.listInventories>) => store.listInventories(...request),
        accepts: ({ accepted }: InventoryRecord) => accepted === (filter.accepted ?? accepted),
      };
      return inventories.page(input, input.query, (page) =>
        seesOnlyTeamMinions(access)
          ? readOwnPage(store, access, ownSource, page)
          : store.listInventories(filter, page),
      );
    }),
    implement('GET /masters/:master/minions/:id/inventory', inventories.get),
    implement(
      'DELETE /masters/:master/minions/:id/inventory',
      inventories.remove(async (inventory) => ({ door: 'inventory', ...draftInventoryDeletion(inventory) })),
    ),
  ];
}

type InventoryInput = HandlerInput<unknown, { only_new?: string | undefined }, z.output<typeof zInventory>>;

async function receiveInventory(estate: Estate, input: InventoryInput) {
  const { principal, actor, query } = input;
  const { master, minion_id: id, ...facts } = input.body;
  // Name the minion in the audit record, because the request's path does not.
  recordAuditSummary(`minion: ${master}/${id}`);
  await requireInventorySender(principal, master, id);
  const keepsProperties = shouldKeepProperties(input);
  const needsReport = facts.absent_grains === undefined && isBuiltFromGrains(facts);
  const reportedGrains = needsReport ? await readReportedGrains(estate, master) : undefined;
  const sent = { master, id, facts: encodeTree(zInventoryFacts, facts) };
  let result = { record: sent, isNew: true, isSame: false, accepted: false };
  const { clock, atMs } = await estate.submit(async () => {
    const before = await estate.store.getInventory(master, id);
    const accepted = (await estate.store.getMinion(master, id)) !== undefined;
    const stored = before?.facts as InventoryFacts | undefined;
    const kept = keepsProperties ? stored : undefined;
    const completed = completeAbsentGrains(withStoredProperties(facts, kept), stored, reportedGrains);
    const record = { ...sent, facts: encodeTree(zInventoryFacts, completed) };
    const isSame = before !== undefined && valuesEqual(before.facts, record.facts);
    if (query.only_new === 'true' && accepted && !isSame)
      throw new ColonnadeError('already_exists', 'the minion is registered, so only_new keeps its inventory');
    result = { record, isNew: before === undefined, isSame, accepted };
    const state = accepted ? 'accepted' : 'pending';
    const expect = before === undefined ? 'absent' : kept && before.tick;
    return {
      actor,
      door: 'inventory',
      mutations: [{ kind: 'inventory.put', expect, record }],
      known: before && [before],
      events: [buildInventoryEvent('minion.inventory-received', { master, id, facts, state })],
    };
  });
  const { record, isNew, isSame, accepted } = result;
  if (isSame) annotateAudit({ [UNCHANGED_INVENTORY_ANNOTATION]: 'true' });
  const received = { receivedBy: principal.sub, receivedAtMs: atMs, accepted, tick: clock.tick };
  // Leave out the properties that were kept, because the sender may not be allowed to read them.
  const body = {
    ...toInventoryView({ ...sent, ...received }, clock.incarnation),
    digest: digestInventory(record),
  };
  return isNew ? { body, location: `${getMinionPath(record)}/inventory` } : { status: 200, body };
}

/** True if a master sends its grains. Only the header tells it from a program that removes its last property. */
function shouldKeepProperties({ prefer, body }: InventoryInput): boolean {
  if (!isBuiltFromGrains(body) || Object.keys(body.properties ?? {}).length > 1) return false;
  return hasPreference(prefer, 'keep-properties');
}

const INVENTORY_ERROR_CODES: ReadonlySet<string> = new Set([
  'bad_request',
  'unsupported_media_type',
  'too_large',
  'unprocessable',
  'unknown_master',
  'value_invalid',
]);
const MAX_REASON_CHARS = 1024;

/**
 * Publishes an event when an inventory is refused because of its content, so that hooks can react. Callers with only a
 * scoped role are excluded, because they must not trigger other people's hooks. A rate limit keeps refused inventories
 * from filling the stream.
 */
function createFailurePublisher(estate: Estate, telemetry: RouteDeps['telemetry']): OnRefused {
  const perMinute = LIMITS.failedInventoriesPerMinute;
  const rates = createRateLimiter({ perMinute, burst: perMinute });
  return ({ principal, error, body }) => {
    if (error.retryable || !INVENTORY_ERROR_CODES.has(error.code)) return undefined;
    const { estateWide, inventoriesOf } = principal.access;
    if (!estateWide.has('inventory:send') && !isForMaster(inventoriesOf, body)) return undefined;
    const shouldPublish = rates.take(principal.rateKey).allowed;
    telemetry.inventoryFailed(shouldPublish ? 'told' : 'suppressed');
    if (!shouldPublish) return undefined;
    const data = { reason: formatReason(error), inventory: body };
    return async () => {
      await estate.write({
        by: principal.sub,
        mutations: [],
        events: [buildEstateEvent('minion.inventory-failed', '/inventories', data)],
      });
    };
  };
}

/** Whether the body of a refused request names this master. */
function isForMaster(master: string | undefined, body: string): boolean {
  try {
    return master !== undefined && JSON.parse(body).master === master;
  } catch {
    return false;
  }
}

/** Reduces the error to one line that fits in an environment variable. The line may name a field of the inventory. */
function formatReason({ message }: ColonnadeError): string {
  return clipText(message.toWellFormed().replaceAll(/\p{Cc}+/gu, ' '), MAX_REASON_CHARS);
}

function toInventoryView(record: InventoryRecord, incarnation: string): z.output<typeof zInventoryView> {
  const { master, id, facts, receivedBy, receivedAtMs, accepted, tick } = record;
  return {
    master,
    minion_id: id,
    state: accepted ? 'accepted' : 'pending',
    facts: decodeTree(zInventoryFacts, facts),
    received_by: receivedBy,
    received_at: toIsoTime(receivedAtMs),
    clock: tick,
    etag: buildEtag(`inventory:${master}/${id}`, incarnation, tick),
  };
}

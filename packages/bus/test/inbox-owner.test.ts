import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startTestNats } from '@colonnade/test-support/servers';
import { connectExchange, type Inbox, type InboxOwner, renderExchangeAccounts } from '../src/index.ts';

const key = crypto.randomUUID();
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { url: servers } = resources.use(await startTestNats({ configText: renderExchangeAccounts(key) }));
const logger = { info() {}, warn() {}, error() {} };
const noClients = { authenticate: async () => undefined, onPublication: undefined, fitness: undefined };
const options = { servers, key, replicas: 1, attemptsS: [600], logger, ...noClients };
const connectAs = async (owner?: InboxOwner) =>
  resources.use(await connectExchange({ ...options, ...(owner && { getOwner: () => owner }) }));
const real = await connectAs({ storeId: 'real', wasEmpty: false, installation: 'ours' });
const imported = await connectAs({ storeId: 'imported', wasEmpty: true, installation: 'ours' });
const foreign = await connectAs({ storeId: 'foreign', wasEmpty: false, installation: 'theirs' });
const unmarked = await connectAs();

async function createInbox(inbox: Inbox): Promise<void> {
  await inbox.prepare('first');
  await inbox.writeWebhookState('kept');
}

for (const [service, creator] of Object.entries({ marked: real, unmarked }))
  test(`a new store borrows ${service} inboxes, and only the old store deletes them`, async () => {
    await createInbox(creator.getInbox(service));
    const borrowed = imported.getInbox(service);
    for (const subscription of ['second', 'third']) {
      await borrowed.delete();
      await borrowed.prepare(subscription);
      assert.equal((await borrowed.readUsage()).subscription, subscription);
    }
    const inbox = real.getInbox(service);
    await inbox.prepare('first');
    assert.equal((await inbox.readUsage()).subscription, 'first');
    assert.equal(await inbox.readWebhookState(), 'kept');
    await inbox.prepare('fourth');
    assert.equal(await inbox.readWebhookState(), undefined);
    await inbox.delete();
    assert.equal((await real.listInboxes()).includes(service), false);
  });

test("another installation's inbox is neither used nor deleted", async () => {
  await createInbox(real.getInbox('shop'));
  await foreign.getInbox('shop').delete();
  await assert.rejects(foreign.getInbox('shop').prepare('second'), { reason: 'installation_mismatch' });
  assert.equal(await real.getInbox('shop').readWebhookState(), 'kept');
});

import type { TourInstallation } from '../installation.ts';
import type { TourStep } from '../run-steps.ts';
import { extractMatch } from '../shell.ts';

export const eventsStep: TourStep<TourInstallation> = {
  title: 'Secrets and events for your services (pillar-api)',
  async run({ narrator, shell, list }) {
    const publish = async (data: string) =>
      extractMatch(
        await shell.run(`node publish-event.mjs shop/key order.placed '${data}'`),
        /^published (\S+)/u,
      );

    narrator.say('Register two services, and subscribe billing to the orders of shop.');
    await shell.run('colonnade service create shop --type order.placed --save shop', 'Created service shop');
    await shell.run('colonnade service create billing --save billing');
    await shell.run("colonnade subscription set billing 'shop:order.*'");

    narrator.say('Give shop a collection, and its key also gets it the password of its database.');
    await shell.run('colonnade service set shop --collection web-shop');
    await shell.run('node read-secret.mjs shop/key', 'as shop with the password sample-shop-db-password');

    narrator.say('One program publishes an event, and another receives it. Copy them to start your own.');
    const order = await publish('{"total": 42}');
    await shell.run(
      'node receive-event.mjs billing/key',
      `received ${order}: order.placed {"total":42} from urn:colonnade:service:shop`,
    );

    narrator.say("An event that isn't acknowledged after its last attempt is kept as a dead letter.");
    const broken = await publish('{}');
    await shell.expectFailure('node receive-event.mjs billing/key', `received ${broken}`, 'not acknowledged');
    await shell.waitUntil('the dead letter', async () => {
      const letters = await list<{ event: { id: string } }>('/services/billing/dead-letters');
      return letters.some(({ event }) => event.id === broken);
    });
    await shell.run('colonnade events dead --subscriber billing', broken);
  },
};

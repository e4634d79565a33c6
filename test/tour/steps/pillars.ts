import type { TourInstallation } from '../installation.ts';
import type { TourStep } from '../run-steps.ts';
import { extractMatch } from '../shell.ts';

export const pillarsStep: TourStep<TourInstallation> = {
  title: 'Pillars and tasks (pillar-api, pillar-merger)',
  async run({ narrator, shell }) {
    narrator.say(
      "A Salt master asks for a minion's pillar over Redis, and pillar-merger combines its values and decrypts its secrets. ask-pillar plays the master here; the tutorial connects a real one.",
    );
    const minionValues = ['"password":"sample-shop-db-password"', '"port":2222'];
    await shell.run('ask-pillar shop-1.example', ...minionValues);

    narrator.say('A task gives some minions extra values for one job, such as the version to deploy.');
    await shell.run("colonnade template create deploy --name 'Deploy a version' --schema deploy.schema.json");
    const created = await shell.run(
      "echo 'version: v1.4' | colonnade task create deploy --collection web-shop --values -",
    );
    const id = extractMatch(created, /\b([0-9a-f]{12}-[0-9a-f]{20})\b/u);
    await shell.run(`colonnade task state ${id} running`);
    await shell.run(
      `ask-pillar shop-1.example --pillarenv auto,task:${id}`,
      /^version +"v1\.4"$/mu,
      ...minionValues,
    );
  },
};

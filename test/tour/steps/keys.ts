import type { TourInstallation } from '../installation.ts';
import type { TourStep } from '../run-steps.ts';

export const keysStep: TourStep<TourInstallation> = {
  title: 'Workload identities and key rotation (crypto-kms)',
  async run({ narrator, shell }) {
    narrator.say(
      "shop gets a short-lived token to call another system, the warehouse. The jose library verifies it with Colonnade's public keys, and refuses it for any other audience.",
    );
    await shell.run('node get-token.mjs shop/key warehouse > token.jwt');
    await shell.run(
      'node verify-token.mjs "$COLONNADE_URL" warehouse < token.jwt',
      'the caller is service:shop',
    );
    await shell.expectFailure(
      'node verify-token.mjs "$COLONNADE_URL" bank < token.jwt',
      /^refused: .*"aud"/u,
    );

    narrator.say(
      'Now replace the key that encrypts secrets, and block the old one, while a master keeps asking for a pillar that contains secrets.',
    );
    await using master = await shell.startInBackground('ask-pillar shop-1.example --repeat', 'until stopped');
    await shell.run('colonnade key rotate pillars', 'pillars-v2');
    await shell.run('colonnade key rewrap pillars --wait', 'Every secret is encrypted with pillars-v2');
    await shell.run('colonnade key min-version pillars 2 --yes');
    await master.kill(/^all \d+ requests returned the same pillar$/mu);
    await shell.run('colonnade key list', /^pillars +1 .* blocked +0 /mu, /^pillars +2 .* active +[1-9]/mu);
  },
};

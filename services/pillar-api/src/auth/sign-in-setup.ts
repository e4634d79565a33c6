import type { SignInSettings } from '@colonnade/contracts';
import {
  createSignInVerifier,
  type IssuerProblems,
  readSignInSettings,
  type SignInVerifier,
} from '@colonnade/identity';
import { readPrivateText } from '@colonnade/service-kit';
import { createRelyingParty, type RelyingParty } from './relying-party.ts';

export type SignInSetup = {
  /** Undefined if SIGN_IN_FILE is not set. */
  signInSettings: SignInSettings | undefined;
  checkSignIn: SignInVerifier;
  /** Filled in by the checks behind `health`. */
  issuerProblems: IssuerProblems;
  /** Undefined unless sign-in is configured for people. */
  relyingParty: RelyingParty | undefined;
};

/**
 * Reads the sign-in settings from their files without contacting any issuer.
 * @throws ColonnadeError `misconfigured`
 */
export function readSignInSetup(
  config: {
    signInFile: string | undefined;
    oidcClientSecretFile: string | undefined;
  },
  logFailure: (reason: string) => void,
): SignInSetup {
  const settings = readSignInSettings(config.signInFile);
  const file = config.oidcClientSecretFile;
  const secret = file === undefined ? undefined : readPrivateText(file, 'OIDC_CLIENT_SECRET_FILE');
  const issuerProblems: IssuerProblems = new Map();
  const isFailing = () => issuerProblems.get(settings?.people?.issuer ?? '') !== undefined;
  const urls = [settings?.url, settings?.console_url].filter((url) => url !== undefined);
  return {
    issuerProblems,
    signInSettings: settings,
    checkSignIn: createSignInVerifier(settings),
    relyingParty:
      settings?.people && createRelyingParty(settings.people, urls, secret, logFailure, isFailing),
  };
}

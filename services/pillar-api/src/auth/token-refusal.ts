import { ColonnadeError } from '@colonnade/contracts';

/** Refuses an API token or a sign-in. The IDs are for the audit record, and never reach the caller. */
export class TokenRefusal extends ColonnadeError {
  readonly tokenId: string | undefined;
  readonly signInId: string | undefined;

  constructor(tokenId?: string, signInId?: string) {
    super('unauthorized', 'the API token is unknown, deleted or expired');
    this.tokenId = tokenId;
    this.signInId = signInId;
  }
}

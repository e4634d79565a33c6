import { createHmac } from 'node:crypto';

/**
 * Derives the token with which the job behind `notify` reads `GET /health`. Only pillar-api and the operator's folder
 * have the seed, so the token needs no setting or record, and changes whenever the seed is renewed.
 */
export function deriveHealthToken(pillarApiNkeySeed: string): string {
  return createHmac('sha256', pillarApiNkeySeed.trim()).update('colonnade/health/v1').digest('base64url');
}

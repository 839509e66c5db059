import { redactSecrets } from './redact.ts';

/* Shortens text for display. Each function redacts first, because half a secret would not be recognised later. */

/** Returns the first `maxLength` characters, followed by `…` if there are more. */
export function truncateText(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const redacted = redactSecrets(text);
  return redacted.length > maxLength ? `${redacted.slice(0, maxLength)}…` : redacted;
}

/** Keeps both ends of a text, `maxLength` characters in all, because programs put the reason for an error last. */
export function elideMiddle(text: string, maxLength: number, ellipsis = '…'): string {
  if (text.length <= maxLength) return text;
  const redacted = redactSecrets(text);
  const half = Math.floor(maxLength / 2);
  return redacted.length > maxLength ? redacted.slice(0, half) + ellipsis + redacted.slice(-half) : redacted;
}

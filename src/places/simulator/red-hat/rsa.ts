import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import { memoize } from '../../../util/memoize.ts';
import type { FileTree } from '../file-tree.ts';
import type { SimulatedWorld } from '../world.ts';

function encodeString(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** Encodes an mpint (RFC 4251). A leading zero byte keeps the number positive. */
function encodeMpint(base64: string | undefined): Buffer {
  const bytes = Buffer.from(base64 ?? '', 'base64url');
  return encodeString((bytes[0] ?? 0) > 127 ? Buffer.concat([Buffer.alloc(1), bytes]) : bytes);
}

/** Memoised, because every command sent to a guest reads its host key. */
const exportPublicJwk = memoize((privateKeyText) => createPublicKey(privateKeyText).export({ format: 'jwk' }));

/** Returns the base64 public key for a PEM RSA key (OpenSSH before 7.8), or undefined for anything else. */
export function deriveRsaPublicKey(privateKeyText: string | undefined): string | undefined {
  if (!privateKeyText?.startsWith('-----BEGIN RSA PRIVATE KEY-----')) return undefined;
  try {
    const { n, e } = exportPublicJwk(privateKeyText);
    return Buffer.concat([encodeString(Buffer.from('ssh-rsa')), encodeMpint(e), encodeMpint(n)]).toString('base64');
  } catch {
    return undefined;
  }
}

/**
 * Generates a key pair like OpenSSH 4.3's `ssh-keygen -t rsa`. Keys are capped at 512 bits: longer ones take up to
 * a second to generate and protect nothing here.
 */
export function generateRsaKeyPair(
  comment: string,
  bits: number,
): { readonly privateKeyText: string; readonly publicKey: string } {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: Math.min(bits, 512) });
  const privateKeyText = privateKey.export({ type: 'pkcs1', format: 'pem' });
  return { privateKeyText, publicKey: `ssh-rsa ${deriveRsaPublicKey(privateKeyText)} ${comment}\n` };
}

const hostKeyPath = '/etc/ssh/ssh_host_rsa_key';

/** Generates the host key if it is missing, as sshd's init script does. */
export function writeHostKeys(world: SimulatedWorld, tree: FileTree): void {
  if (tree.has(hostKeyPath) || !world.isWritable) return;
  const { privateKeyText, publicKey } = generateRsaKeyPair('', 1024);
  tree.write(hostKeyPath, privateKeyText, 0o600);
  tree.write(`${hostKeyPath}.pub`, publicKey);
}

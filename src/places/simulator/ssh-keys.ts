import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { isRedHat } from './red-hat/release.ts';
import { generateRsaKeyPair, deriveRsaPublicKey } from './red-hat/rsa.ts';
import type { FileTree } from './file-tree.ts';

/** Encodes a length-prefixed string (RFC 4251). */
function encodeString(bytes: Uint8Array | string): Buffer {
  const content = Buffer.from(bytes);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(content.length);
  return Buffer.concat([length, content]);
}

const ed25519 = 'ssh-ed25519';

/** Generates an unencrypted ed25519 key pair in ssh-keygen(1)'s format (OpenSSH, PROTOCOL.key). */
function generateEd25519KeyPair(comment: string): { readonly privateKeyText: string; readonly publicKey: string } {
  const pair = generateKeyPairSync('ed25519');
  const publicKey = pair.publicKey.export({ type: 'spki', format: 'der' }).subarray(-32);
  const seed = pair.privateKey.export({ type: 'pkcs8', format: 'der' }).subarray(-32);
  const blob = Buffer.concat([encodeString(ed25519), encodeString(publicKey)]);
  const check = randomBytes(4);
  const inner = Buffer.concat([
    check,
    check,
    blob,
    encodeString(Buffer.concat([seed, publicKey])),
    encodeString(comment),
  ]);
  const padding = Buffer.from(Array.from({ length: (8 - (inner.length % 8)) % 8 }, (_, n) => n + 1));
  const none = encodeString('none');
  const keyCount = Buffer.from([0, 0, 0, 1]);
  const magic = Buffer.from('openssh-key-v1\0');
  const body = Buffer.concat([
    magic,
    none,
    none,
    encodeString(''),
    keyCount,
    encodeString(blob),
    encodeString(Buffer.concat([inner, padding])),
  ]);
  const lines = body.toString('base64').match(/.{1,70}/g) ?? [];
  return {
    privateKeyText: `-----BEGIN OPENSSH PRIVATE KEY-----\n${lines.join('\n')}\n-----END OPENSSH PRIVATE KEY-----\n`,
    publicKey: `${ed25519} ${blob.toString('base64')} ${comment}\n`,
  };
}

/** Lists the key types that a machine's OpenSSH supports. */
export function listSupportedKeyTypes(tree: FileTree): readonly string[] {
  return isRedHat(tree) ? ['rsa'] : ['ed25519', 'rsa'];
}

/** Returns the base64 public key for an ed25519 or PEM RSA private key, or undefined for anything else. */
export function derivePublicKey(privateKeyText: string | undefined): string | undefined {
  const rsa = deriveRsaPublicKey(privateKeyText);
  if (rsa !== undefined) return rsa;
  const body = Buffer.from((privateKeyText ?? '').replaceAll(/-----[^-]*-----|\s/g, ''), 'base64');
  const offset = body.toString('latin1').indexOf(`\0\0\0\x0b${ed25519}`);
  return offset < 0 ? undefined : body.subarray(offset, offset + 4 + ed25519.length + 4 + 32).toString('base64');
}

/** Reads a machine's public SSH host key, if it has one. */
export function readPublicHostKey(tree: FileTree, type = 'ed25519'): string | undefined {
  if (!listSupportedKeyTypes(tree).includes(type)) return undefined;
  return derivePublicKey(tree.readText(`/etc/ssh/ssh_host_${type}_key`));
}

/** Writes the private key, then the public key. */
export function writeKeyPair(
  tree: FileTree,
  path: string,
  comment: string,
  midway: () => void = () => {},
  { privateKeyText, publicKey } = generateEd25519KeyPair(comment),
): void {
  tree.write(path, privateKeyText, 0o600);
  midway();
  tree.write(`${path}.pub`, publicKey, 0o644);
}

export const sshKeygen: ProgramHandler = ({ machine: { tree }, args, midway }) => {
  const options = getopt(args, ['-q', '-y'], ['-P', '-t', '-N', '-C', '-f', '-b']);
  const path = options.value('-f');
  const type = options.value('-t') ?? '';
  const defaultType = isRedHat(tree) ? 'rsa' : 'ed25519';
  if (options.has('-y') && path !== undefined) {
    const publicKey = derivePublicKey(tree.readText(path));
    return publicKey ? succeed(`ssh-${defaultType} ${publicKey}\n`) : fail(255, `Load key "${path}": invalid format`);
  }
  if (!listSupportedKeyTypes(tree).includes(type)) return fail(1, `unknown key type ${type}`);
  if (type !== defaultType || path === undefined || options.value('-N') !== '')
    return fail(1, `ssh-keygen: simulated with -t ${defaultType}, -N "" and -f only`);
  if (!tree.isDirectory(dirname(path))) return fail(1, `Saving key "${path}" failed: No such file or directory`);
  // ssh-keygen prompts before overwriting a key, and there is no terminal to respond from.
  if (tree.has(path)) return fail(1, '', `${path} already exists.\nOverwrite (y/n)? `);
  const comment = options.value('-C') ?? 'root@dom0';
  const pair =
    type === 'rsa' ? generateRsaKeyPair(comment, Number(options.value('-b') ?? 2048)) : generateEd25519KeyPair(comment);
  writeKeyPair(tree, path, comment, midway, pair);
  return succeed();
};

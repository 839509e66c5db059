/** Each pattern ends before a secret: in XML for Pacemaker, as an option or a setting, and in a URL. */
const secrets = [
  /(?<=<nvpair\b[^>]*\bname="[^"]*(?:passw|secret|token)[^"]*"[^>]*\bvalue=")[^"]+/gi,
  /(?<=passw(?:or)?d["']?\s?[=:]\s?["']?|--?passw(?:or)?d[ =]["']?|\bsecret["']?\s?[=:]\s?["']?)[^\s"'&,;<>]+/gi,
  /(?<=:\/\/[^\s/:@]*:)[^\s/@]+(?=@)/g,
];

/** Hides passwords, because people pass reports on. */
export const withoutSecrets = (text: string): string =>
  secrets.reduce((found, secret) => found.replace(secret, '(secret)'), text);

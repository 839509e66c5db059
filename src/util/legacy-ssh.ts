/**
 * The ssh_config(5) settings with which a current ssh can log in to RHEL 5 and 6. Their own ssh rejects them.
 * PubkeyAcceptedKeyTypes is the old name for PubkeyAcceptedAlgorithms, and works in all versions since 7.0.
 */
export const legacyServerSettings: Readonly<Record<string, string>> = {
  KexAlgorithms: '+diffie-hellman-group14-sha1',
  HostKeyAlgorithms: '+ssh-rsa',
  PubkeyAcceptedKeyTypes: '+ssh-rsa',
};

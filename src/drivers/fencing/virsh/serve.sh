#!/bin/sh
# Runs the SSH server that the guests' fence_virsh agents log in to. It forces every login into shell.sh, which can only
# control this lab's guests. start-devices.sh sets:
#   ADDRESS   where to listen
#   GUESTS    NUMBER=NAME for each guest: `1=molly 2=frederick`
#   HERE      a subdirectory of the lab's state directory, in which shell.sh is installed as `shell`
[ -e "$HERE/host_key" ] || ssh-keygen -q -t ed25519 -N '' -f "$HERE/host_key"
# Each guest logs in with its SSH host key. sshd reads these files at each login, so they may be created later.
state_directory=${HERE%/*}
keys=
for entry in $GUESTS; do
  guest=${entry#*=}
  keys="$keys $state_directory/${guest}_host_ed25519.pub"
done
# start-devices.sh injects the `locked` fault by setting this password. sshd uses no passwords, so reject all keys.
if [ "$PASSWORD" = another-password ]; then keys=none; fi
cat > sshd_config << END
ListenAddress $ADDRESS:2222
HostKey $HERE/host_key
AuthorizedKeysFile $keys
StrictModes no
DisableForwarding yes
UsePAM no
PidFile none
ForceCommand env HERE=$HERE FAULTS=$FAULTS GUESTS='$GUESTS' LIBVIRT_DEFAULT_URI=$LIBVIRT_DEFAULT_URI sh $HERE/shell
END
mkdir -p /run/sshd
exec /usr/sbin/sshd -D -e -f sshd_config

#!/bin/sh
# Usage: move-in.sh, in a directory with node, its libatomic, busybox and the lab and zx npm tarballs
# Sets up a dom0 that is already in use: xenbr0 is on a LAN, and dom0 pings the guest `mail` every second.
# dom0 forwards packets, and its guests are routed by default. Also installs lab.
set -e
mv node /usr/local/bin/node
mv libatomic.so.1 /usr/local/lib
ldconfig
for package in cluster-lab zx; do
  mkdir -p "/usr/local/lib/node_modules/$package"
  tar -xzf "$package"-*.tgz --strip-components=1 -C "/usr/local/lib/node_modules/$package"
done
ln -s /usr/local/lib/node_modules/cluster-lab/dist/lab.js /usr/local/bin/lab

ip link add xenbr0 type bridge
ip address add 10.20.0.5/24 dev xenbr0
ip link set xenbr0 up
sysctl -w net.ipv4.ip_forward=1
echo 'vif.default.script="vif-route"' >> /etc/xen/xl.conf

# mail only responds to pings, so it takes no CPU time from the lab.
mkdir mail /srv/mail
cp busybox "$(modinfo -n xen-netfront)" mail
echo '#!/busybox sh' > mail/init
cat >> mail/init << 'END'
/busybox insmod /xen-netfront.ko
until /busybox ip link set eth0 up; do /busybox sleep 1; done
/busybox ip address add 10.20.0.25/24 dev eth0
exec /busybox sleep 1000000
END
chmod +x mail/init
(cd mail && find . | ./busybox cpio -o -H newc > /srv/mail/initrd)
truncate -s 8M /srv/mail/disk.img
cat > /etc/xen/mail.cfg << 'END'
name = 'mail'
memory = 160
kernel = '/boot/vmlinuz'
ramdisk = '/srv/mail/initrd'
extra = 'quiet cryptomgr.notests'
disk = [ 'file:/srv/mail/disk.img,xvda,w' ]
vif = [ 'mac=00:16:3e:10:00:01,bridge=xenbr0,script=vif-bridge' ]
END
xl create /etc/xen/mail.cfg
# xl domid aborts the loop if mail has crashed.
until ping -c 1 -W 2 10.20.0.25; do xl domid mail; done
systemd-run --unit ping-mail --property StandardOutput=file:/run/pings ping -n 10.20.0.25

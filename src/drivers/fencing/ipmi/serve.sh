#!/bin/sh
# Runs ipmi_sim(1) as one guest's BMC (ipmi_lan(5), ipmi_sim_cmd(5)), in a working directory of its own.
# start-devices.sh sets:
#   ADDRESS, PASSWORD   the BMC's
#   GUESTS              the BMC's only guest, as NUMBER=NAME: `1=molly`
#   HERE                the directory in which chassis.sh, which switches the power, is installed as `chassis`
guest=${GUESTS#*=}
cat > lan.conf << END
name "$guest"
set_working_mc 0x20
startlan 1
  addr $ADDRESS 623
  priv_limit admin
  allowed_auths_admin none md2 md5 straight
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control "sh $HERE/chassis $guest"
user 2 true "admin" "$PASSWORD" admin 10 none md2 md5 straight
END
# 0x20 is a BMC's standard IPMB address. mc_add's other numbers are the device ID, revision, firmware version (major and
# minor), capabilities, manufacturer and product. No fence agent depends on them.
cat > commands << END
mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr
mc_enable 0x20
END
exec ipmi_sim -c lan.conf -f commands -s . -n

<configuration>
  <resources>
    <!-- The members of a group run on the same guest, and start in this order. -->
    <group id="web">
      <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="address-parameters">
          <nvpair id="address-ip" name="ip" value="192.168.77.100"/>
        </instance_attributes>
        <operations>
          <op id="address-monitor" name="monitor" interval="10s" timeout="60s"/>
        </operations>
      </primitive>
      <primitive id="server" class="ocf" provider="heartbeat" type="anything">
        <instance_attributes id="server-parameters">
          <nvpair id="server-binfile" name="binfile" value="/usr/bin/python3"/>
          <nvpair id="server-options" name="cmdline_options" value="-m http.server 80 --directory /srv/www"/>
        </instance_attributes>
        <operations>
          <op id="server-monitor" name="monitor" interval="10s" timeout="60s"/>
        </operations>
      </primitive>
    </group>
  </resources>
  <constraints>
    <!-- The group runs on node1 if it can, and else on node2. -->
    <rsc_location id="web-prefers-node1" rsc="web" node="node1" score="200"/>
    <rsc_location id="web-then-node2" rsc="web" node="node2" score="100"/>
  </constraints>
</configuration>

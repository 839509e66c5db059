<configuration>
  <resources>
    <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
      <instance_attributes id="vip-parameters">
        <nvpair id="vip-ip" name="ip" value="192.168.77.100"/>
      </instance_attributes>
      <operations>
        <op id="vip-monitor" name="monitor" interval="10s" timeout="60s"/>
      </operations>
    </primitive>
  </resources>
</configuration>

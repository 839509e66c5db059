<configuration>
  <resources>
    <primitive id="web" class="ocf" provider="lab" type="faulty">
      <instance_attributes id="web-parameters">
        <nvpair id="web-port" name="port" value="7001"/>
        <nvpair id="web-data" name="data" value="/srv/web"/>
        <nvpair id="web-address" name="address" value="192.168.77.100"/>
      </instance_attributes>
      <operations>
        <op id="web-monitor" name="monitor" interval="5s" timeout="30s"/>
        <op id="web-stop" name="stop" interval="0" timeout="30s"/>
      </operations>
    </primitive>
  </resources>
</configuration>

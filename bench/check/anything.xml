<configuration>
  <resources>
    <primitive id="web" class="ocf" provider="heartbeat" type="anything">
      <instance_attributes id="web-parameters">
        <nvpair id="web-binfile" name="binfile" value="/usr/bin/python3"/>
        <nvpair id="web-options" name="cmdline_options" value="-m http.server 80 --directory /shared"/>
      </instance_attributes>
      <operations>
        <op id="web-monitor" name="monitor" interval="10s" timeout="20s"/>
      </operations>
    </primitive>
  </resources>
</configuration>

<configuration>
  <resources>
    <clone id="db-clone">
      <meta_attributes id="db-clone-meta">
        <nvpair id="db-clone-promotable" name="promotable" value="true"/>
      </meta_attributes>
      <primitive id="db" class="ocf" provider="lab" type="faulty">
        <instance_attributes id="db-parameters">
          <nvpair id="db-port" name="port" value="7002"/>
        </instance_attributes>
        <operations>
          <op id="db-monitor" name="monitor" interval="5s" timeout="30s" role="Unpromoted"/>
          <op id="db-monitor-promoted" name="monitor" interval="4s" timeout="30s" role="Promoted"/>
          <op id="db-demote" name="demote" interval="0" timeout="15s"/>
        </operations>
      </primitive>
    </clone>
  </resources>
</configuration>

<configuration>
  <resources>
    <clone id="tally-clone">
      <meta_attributes id="tally-clone-meta">
        <nvpair id="tally-clone-promotable" name="promotable" value="true"/>
        <nvpair id="tally-clone-max" name="clone-max" value="2"/>
      </meta_attributes>
      <primitive id="tally" class="ocf" provider="lab" type="tally">
        <operations>
          <op id="tally-monitor" name="monitor" interval="3s" timeout="60s" role="Unpromoted"/>
          <op id="tally-monitor-promoted" name="monitor" interval="2s" timeout="60s" role="Promoted"/>
        </operations>
      </primitive>
    </clone>
  </resources>
</configuration>

<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="17" num_updates="4">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="db1"/>
      <node id="2" uname="db2"/>
    </nodes>
    <resources>
      <primitive id="bmc-db2" class="stonith" type="fence_ipmilan">
        <instance_attributes id="bmc-db2-parameters">
          <nvpair id="bmc-db2-hosts" name="pcmk_host_list" value="db2"/>
          <nvpair id="bmc-db2-ip" name="ip" value="10.99.0.12"/>
          <nvpair id="bmc-db2-password" name="password" value="production-password"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
    <fencing-topology>
      <fencing-level id="level-db2" target="db2" index="1" devices="bmc-db2"/>
    </fencing-topology>
  </configuration>
  <status/>
</cib>

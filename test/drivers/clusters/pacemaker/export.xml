<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="41" num_updates="7" admin_epoch="0" cib-last-written="Mon Mar  2 09:12:01 2026" update-origin="db1" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="true"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-production"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="production"/>
        <nvpair id="cib-bootstrap-options-last-lrm-refresh" name="last-lrm-refresh" value="1772442721"/>
        <nvpair id="cib-bootstrap-options-stonith-watchdog-timeout" name="stonith-watchdog-timeout" value="10"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="db1"/>
      <node id="1" uname="db2"/>
    </nodes>
    <resources>
      <primitive id="bmc-db1" class="stonith" type="fence_ipmilan" description="the BMC at 10.99.0.11">
        <instance_attributes id="bmc-db1-p">
          <nvpair id="bmc-db1-hosts" name="pcmk_host_list" value="db1"/>
          <nvpair id="bmc-db1-delay" name="pcmk_delay_base" value="7s"/>
          <nvpair id="bmc-db1-ip" name="ip" value="10.99.0.11"/>
          <nvpair id="bmc-db1-user" name="username" value="admin"/>
          <nvpair id="bmc-db1-password" name="password" value="hunter2"/>
        </instance_attributes>
        <operations>
          <op id="bmc-db1-monitor-interval-60s" name="monitor" interval="60s"/>
        </operations>
      </primitive>
      <primitive id="bmc-db2" class="stonith" type="fence_ipmilan">
        <instance_attributes id="bmc-db2-p">
          <nvpair id="bmc-db2-hosts" name="pcmk_host_list" value="db2"/>
          <nvpair id="bmc-db2-ip" name="ip" value="10.99.0.12"/>
          <nvpair id="bmc-db2-user" name="username" value="admin"/>
          <nvpair id="bmc-db2-password" name="password" value="hunter2"/>
        </instance_attributes>
        <operations>
          <op id="bmc-db2-monitor-interval-60s" name="monitor" interval="60s"/>
        </operations>
      </primitive>
      <primitive id="vcenter" class="stonith" type="fence_vmware_rest">
        <instance_attributes id="vcenter-p">
          <nvpair id="vcenter-map" name="pcmk_host_map" value="db1:production-1;db2:production-2;db3:production-3"/>
          <nvpair id="vcenter-ip" name="ip" value="10.99.0.20"/>
          <nvpair id="vcenter-password" name="password" value="hunter2"/>
        </instance_attributes>
      </primitive>
      <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="bmc-db2-not-on-db2" rsc="bmc-db2" node="db2" score="-INFINITY"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="level-db1" target="db1" index="1" devices="bmc-db1"/>
      <fencing-level id="level-db2" target="db2" index="1" devices="bmc-db2"/>
      <fencing-level id="level-db2-2" target="db2" index="2" devices="vcenter"/>
    </fencing-topology>
  </configuration>
  <status>
    <node_state id="2" uname="db1" in_ccm="true" crmd="online" crm-debug-origin="production" join="member" expected="member"/>
  </status>
</cib>

"""The status, the metrics and the log say what is wrong with a member, and a cluster survives new addresses."""

import shutil

import pytest
from support.admin import ask, rustfs_admin
from support.clients import make_client
from support.cluster import Node, free_ports, wait_until

# A busy machine is not to change the leader.
CALM = {"election_timeout_ms": 3000}


def roles(cluster):
    leader = cluster.wait_for_leader()
    return leader, *(node for node in cluster.nodes if node is not leader)


def row(observer, member):
    return next((each for each in (observer.status() or {}).get("nodes", []) if each["id"] == member.number), {})


def problems(observer, member):
    return [problem["code"] for problem in row(observer, member).get("problems", [])]


def wait_for_problem(code, member, observers):
    wait_until(lambda: all(code in problems(node, member) for node in observers), 60, lambda: [row(node, member) for node in observers])
    assert all(row(node, member)["status"] != "healthy" for node in observers)


def wait_until_healthy(cluster):
    def rows():
        return [row(observer, member) for observer in cluster.nodes for member in cluster.nodes]

    wait_until(lambda: all(each.get("status") == "healthy" for each in rows()), 60, rows)


def spare_ports(cluster, count):
    return free_ports(count, after=max(node.grpc_port for node in cluster.nodes) + 50)


def test_a_member_that_the_leader_does_not_reach_is_not_healthy(own_cluster):
    cluster = own_cluster(raft=CALM).start()
    leader, member, third = roles(cluster)
    (port,) = spare_ports(cluster, 1)
    # The member's own configuration has the wrong address too, so the others do not look for it at the one in theirs.
    cluster.outer_ports[member.number - 1] = port
    cluster.write_configuration(member)
    assert member.stop() == 0
    member.start()
    cluster.wait_until_ready()
    change = ("metadata", "change-address", "--id", member.number, "--address")
    assert rustfs_admin(*change, f"127.0.0.1:{port}", node=leader).code == 0

    wait_for_problem("not_reached", member, [leader, third])
    assert ask(leader, "GET", "/metadata/status")[0] == 200
    assert row(leader, member)["connection_error"].startswith(f"127.0.0.1:{port}: ")
    assert f"Node {member.number}, not_reached: It is running, but" in rustfs_admin("metadata", "status", node=leader).out
    metrics = leader.admin("/metrics")[1]
    assert f'rustfs_metadata_node_problem{{node="{member.number}",problem="not_reached"}} 1' in metrics
    assert f'rustfs_metadata_node_healthy{{node="{member.number}"}} 0' in metrics

    assert rustfs_admin(*change, f"127.0.0.1:{member.peer_port}", node=leader).code == 0
    wait_until_healthy(cluster)

    def lines():
        return [line for line in leader.log().splitlines() if "problem=not_reached" in line]

    wait_until(lambda: any("is resolved" in line for line in lines()), 60, lines)
    assert len(lines()) == 2 and "A member is not healthy" in lines()[0]


def test_a_member_without_the_master_key_is_not_healthy(own_cluster, tmp_path):
    key = tmp_path / "master.key"
    key.touch(0o600)
    key.write_text("the-master-key-that-all-nodes-of-this-test-have\n")
    cluster = own_cluster(security={}, extra=f"encryption:\n  master_key_file: {key}\n").start()
    member = cluster.nodes[2]
    iam = make_client(member, service="iam")
    iam.create_user(UserName="judy")
    iam.create_access_key(UserName="judy")
    assert member.stop() == 0
    cluster.extra = ""
    cluster.write_configuration(member)
    member.start()
    wait_for_problem("master_key_missing", member, cluster.nodes)
    assert "rustfs_metadata_master_key_missing 1" in member.admin("/metrics")[1]
    assert "rustfs_metadata_master_key_missing 0" in cluster.nodes[0].admin("/metrics")[1]
    wait_until(lambda: "Requests from users are rejected" in member.log(), 60, member.log)


@pytest.mark.long
def test_a_clone_and_a_rollback_are_named(own_cluster, tmp_path):
    cluster = own_cluster(raft=CALM).start()
    leader, member, third = roles(cluster)
    assert member.stop() == 0
    shutil.copytree(member.data, tmp_path / "old")
    shutil.copytree(member.data, tmp_path / "copy")
    member.start()
    assert leader.client().request("PUT", "/later").status == 200
    cluster.wait_until_equal()
    wait_until_healthy(cluster)

    clone = Node(cluster, 9, tmp_path / "copy", *spare_ports(cluster, 4))
    cluster.write_configuration(clone, node_id=member.number)
    clone.start()
    try:
        wait_for_problem("cloned", member, cluster.nodes)
    finally:
        clone.kill()
    wait_until_healthy(cluster)

    assert member.stop() == 0
    shutil.rmtree(member.data)
    shutil.move(tmp_path / "old", member.data)
    member.start()
    wait_for_problem("rolled_back", member, [leader, third])


@pytest.mark.long
def test_all_addresses_change_at_once(own_cluster):
    cluster = own_cluster().start()
    client = cluster.nodes[0].client()
    assert client.request("PUT", "/files").status == 200 and client.request("PUT", "/files/a", body=b"kept").status == 200
    for node in cluster.nodes:
        assert node.stop() == 0
    # Nothing answers at the old address of node 1, and another node answers at the other two.
    cluster.outer_ports = cluster.outer_ports[1:] + spare_ports(cluster, 1)
    for node, port in zip(cluster.nodes, cluster.outer_ports):
        node.peer_port = port
        cluster.write_configuration(node)
    cluster.start()
    assert cluster.nodes[1].client().request("GET", "/files/a").body == b"kept"

    def recorded():
        return [[row(observer, member).get("address") for member in cluster.nodes] for observer in cluster.nodes]

    wait_until(lambda: recorded() == [[f"127.0.0.1:{port}" for port in cluster.outer_ports]] * 3, 60, recorded)
    wait_until_healthy(cluster)

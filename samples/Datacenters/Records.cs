namespace LoomSamples;

/// <summary>What a user asks for. The lifetime counts from when all nodes are ready. Null: the cluster stays.</summary>
internal sealed record ClusterRequest(int Nodes, TimeSpan? Lifetime = null);

/// <summary>A cluster of machines that the service builds for a user. It is not Loom's own cluster.</summary>
internal sealed record Cluster(ClusterRequest Request, string State = "ordered");

/// <summary>One machine of a cluster.</summary>
internal sealed record Node(string Cluster, int Number);

/// <summary>A kind of job: the whole life of a cluster.</summary>
internal sealed record CreateCluster(string Name, ClusterRequest Request);

/// <summary>A kind of job: the build of one node.</summary>
internal sealed record BuildNode(Node Node, string Subnet);

/// <summary>A finished step in the build of a node, and the datacenter that did it.</summary>
internal sealed record NodeTask(Node Node, string Subnet, string Step, string Datacenter);

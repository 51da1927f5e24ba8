namespace Loom.Server.Cli.Import;

/// <summary>Checks that Loom's copy agrees with etcd.</summary>
internal static class ImportProof
{
    /// <summary>
    /// Throws unless a figure, such as a hash or the number of keys, is the same in etcd and in Loom.
    /// </summary>
    /// <exception cref="CommandException">The two figures differ.</exception>
    public static void Require(string what, long revision, long ofEtcd, long ofLoom)
    {
        if (ofEtcd != ofLoom)
        {
            throw CommandException.Failure(
                $"the copy differs at revision {revision}: the {what} is {ofEtcd} in etcd, and {ofLoom} in Loom. Loom stays closed for clients",
                "if etcd was restored meanwhile, or its members differ (etcdctl endpoint hashkv --cluster), import into a new cluster"
            );
        }
    }
}

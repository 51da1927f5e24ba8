namespace Loom.Server.Cli.Import;

internal static class ImportProof
{
    /// <exception cref="CommandException">They differ.</exception>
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

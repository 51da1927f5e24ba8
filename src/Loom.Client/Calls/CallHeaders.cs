using System.Globalization;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>
/// Builds the headers of a request: the caller's token, the id of the cluster that the client expects, and the newest
/// log position that it has seen there. The position lets a server notice that the cluster has lost data (rule H1).
/// </summary>
internal static class CallHeaders
{
    public static Metadata Of(Metadata login, ClientHistory history, ServerConnection server)
    {
        Metadata headers = [.. login];
        if (server.Hello.ClusterId is not 0 and var cluster)
        {
            headers.Add(CallMetadata.Cluster, cluster.ToString("x", CultureInfo.InvariantCulture));
        }

        if (history.Position is { } position)
        {
            headers.Add(CallMetadata.Position, position);
        }

        return headers;
    }
}

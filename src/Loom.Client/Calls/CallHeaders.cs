using System.Globalization;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>The headers of a request: who calls, which cluster the client means, and what it has seen of that (H1).</summary>
internal static class CallHeaders
{
    public static Metadata Of(Metadata login, ClientHistory history, ServerConnection server)
    {
        Metadata headers = [.. login];
        if (ClusterOf(history, server) is not 0 and var cluster)
        {
            headers.Add(CallMetadata.Cluster, cluster.ToString("x", CultureInfo.InvariantCulture));
        }

        if (history.Position is { } position)
        {
            headers.Add(CallMetadata.Position, position);
        }

        return headers;
    }

    public static ulong ClusterOf(ClientHistory history, ServerConnection server) =>
        history.Cluster != 0 ? history.Cluster : server.Hello.ClusterId;
}

using System.Globalization;
using System.Text;
using Grpc.Core;
using Loom.Store.Model;

namespace Loom.Client.Translation;

/// <summary>What a call of Loom carries beside its messages.</summary>
internal static class CallMetadata
{
    /// <summary>The id of the cluster that the caller means, in hexadecimal.</summary>
    public const string Cluster = "loom-cluster";

    /// <summary>The newest entry that the caller has seen, or that a response covers (H1).</summary>
    public const string Position = "loom-position";

    /// <summary>A change of a password fails for a user without one. Otherwise it succeeds and sets none, as in etcd.</summary>
    public const string RequirePassword = "loom-require-password";

    /// <summary>A caller of Authenticate accepts a token that counts only on this member.</summary>
    public const string AllowLocalLogin = "loom-allow-local-login";

    public const string CodeTrailer = "loom-code";
    public const string OutcomeTrailer = "loom-outcome";
    public const string MessageTrailer = "loom-message-bin";

    /// <summary>The error that a server has put into the trailers. Null: the failure is not one of its store.</summary>
    public static LoomException? ErrorOf(RpcException failure)
    {
        if (
            failure.Trailers.GetValue(CodeTrailer) is not ['L', 'O', 'O', 'M', .. string digits] name
            || !int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        )
        {
            return null;
        }

        LoomErrorCode code = (LoomErrorCode)number;
        string text = failure.Trailers.GetValueBytes(MessageTrailer) is { } bytes
            ? Encoding.UTF8.GetString(bytes)
            : Refusals.ToException(code).Text;
        text = text.StartsWith(name + ": ", StringComparison.Ordinal) ? text[(name.Length + 2)..] : text;
        return failure.Trailers.GetValue(OutcomeTrailer) == "unknown"
            ? new OutcomeUnknownException(code, text, failure)
            : new LoomException(code, text, WriteOutcome.NotApplied, failure);
    }
}

using Loom.Core.Model;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Access;

/// <summary>Checks the rights of the user behind a stream of watches.</summary>
/// <remarks>
/// <para>A watch is checked when it starts, as in etcd. Unlike in etcd, it is checked again before each batch of
/// events, so a revoked permission hides everything that is applied afterwards.</para>
/// <para>The token is checked only at the start, because a watch lives longer than a token. But a watch does not
/// outlive its user: it ends when the user is deleted or gets a new password, and a later user of the same name reads
/// nothing of it.</para>
/// </remarks>
internal sealed class CallerWatches(CallerAccess access)
{
    private Reader? reader;

    /// <summary>Throws unless the caller may start a watch on a range.</summary>
    public void RequireBegin(KeyRange range) => RequireReader(access.Auth.State, range);

    /// <summary>Returns the error that ends a watch on a range, or null if its events may still be delivered.</summary>
    public LoomException? Refusal(KeyRange range)
    {
        try
        {
            AuthState auth = access.Auth.State;
            if (!auth.IsEnabled || Volatile.Read(ref reader) is not { } first)
            {
                RequireReader(auth, range);
                return null;
            }

            LoomErrorCode refusal =
                auth.FindUser(first.Name) is { } user && Reader.Of(user) == first
                    ? Authorization.CheckRead(auth, user, range)
                    : LoomErrorCode.InvalidToken;
            return refusal == 0 ? null : Refusals.ToException(refusal);
        }
        catch (LoomException exception)
        {
            return exception;
        }
    }

    /// <summary>
    /// Throws unless the caller may read a range, and is still the user who started the stream's first watch. All
    /// watches of one stream must belong to the same user.
    /// </summary>
    private void RequireReader(AuthState auth, KeyRange range)
    {
        access.RequireRead(auth, range);
        if (access.NameIn(auth) is { } name && auth.FindUser(name) is { } user)
        {
            Reader found = Reader.Of(user);
            if (Interlocked.CompareExchange(ref reader, found, null) is { } first && first != found)
            {
                throw Refusals.ToException(LoomErrorCode.InvalidToken);
            }
        }
    }

    /// <summary>Identifies a user. The revision of the password tells it from a later user of the same name.</summary>
    private sealed record Reader(string Name, long CredentialsRevision)
    {
        public static Reader Of(AuthUser user) => new(user.Name, user.CredentialsRevision);
    }
}

using Google.Protobuf;

namespace Loom.Etcd.Services;

/// <summary>
/// Tracks the lock and election calls on this node that wait with the same claim, so that one that gives up does not
/// remove the claim that another one waits with, or has won.
/// </summary>
/// <remarks>Calls share a claim if they have the same name and the same lease, as when a client asks again after a
/// response was lost. The last of them removes the claim, if one of them has created it and none has won.</remarks>
internal sealed class SharedClaims
{
    // One entry per claim with calls under way, which are bounded as calls are.
    private readonly Dictionary<ByteString, Sharers> claims = [];

    public void Join(ByteString key)
    {
        lock (claims)
        {
            if (!claims.TryGetValue(key, out Sharers? sharers))
            {
                claims.Add(key, sharers = new Sharers());
            }

            sharers.Calls++;
        }
    }

    /// <summary>
    /// Records that one of the lock or election calls that wait with this key (their claim) has created the key in the
    /// store.
    /// </summary>
    public void Entered(ByteString key)
    {
        lock (claims)
        {
            claims[key].HasEntered = true;
        }
    }

    /// <summary>
    /// Records the end of a lock or election call that has waited with this key (its claim). Returns whether the caller
    /// must delete the key, which is so if it was the last such call, one of them has created the key, and none has
    /// won.
    /// </summary>
    public bool Leave(ByteString key, bool won)
    {
        lock (claims)
        {
            Sharers sharers = claims[key];
            sharers.HasWon |= won;
            if (--sharers.Calls > 0)
            {
                return false;
            }

            claims.Remove(key);
            return sharers.HasEntered && !sharers.HasWon;
        }
    }

    private sealed class Sharers
    {
        public int Calls { get; set; }

        public bool HasEntered { get; set; }

        public bool HasWon { get; set; }
    }
}

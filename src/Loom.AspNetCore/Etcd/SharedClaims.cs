using Google.Protobuf;

namespace Loom.AspNetCore.Etcd;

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

    /// <summary>Records that one of the calls has created the claim in the store.</summary>
    public void Entered(ByteString key)
    {
        lock (claims)
        {
            claims[key].HasEntered = true;
        }
    }

    /// <summary>
    /// Records the end of a call, and returns whether that call must now remove the claim from the store.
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

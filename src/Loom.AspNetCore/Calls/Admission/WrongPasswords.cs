using System.Security.Cryptography;
using System.Text;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>
/// Remembers the last wrong logins, so that a program which retries an old password costs neither a hash nor a place of
/// the <see cref="LoginPace"/>. Twenty such programs would otherwise delay the right password by ten seconds.
/// </summary>
/// <remarks>
/// <para>Each new guess still needs a place. Right passwords are never remembered, because any shortcut for them would
/// let a caller test a guess without one.</para>
/// <para>A login counts as the same only from the same address, and at the same auth revision, because any change of
/// users may have made its password right. Only a keyed hash of it is kept.</para>
/// </remarks>
internal sealed class WrongPasswords
{
    /// <summary>How many logins are remembered. The oldest is forgotten first, and then counts as a guess once more.</summary>
    private const int MaxCount = 4096;

    // The key is lazy, because it loads OpenSSL, and many members never see a login.
    private readonly Lazy<byte[]> key = new(() => RandomNumberGenerator.GetBytes(32));
    private readonly Lock gate = new();
    private readonly Dictionary<string, LoomException> errors = [];
    private readonly Queue<string> order = [];

    /// <summary>Returns the error that this login got before, or null if it is not known to be wrong.</summary>
    public LoomException? Find(LoginRequest login, long authRevision)
    {
        string digest = DigestOf(login, authRevision);
        lock (gate)
        {
            return errors.TryGetValue(digest, out LoomException? error) ? new(error.Code, error.Text) : null;
        }
    }

    /// <summary>Remembers a wrong login, and returns false if it was known already.</summary>
    public bool TryAdd(LoginRequest login, long authRevision, LoomException error)
    {
        string digest = DigestOf(login, authRevision);
        lock (gate)
        {
            if (!errors.TryAdd(digest, new(error.Code, error.Text)))
            {
                return false;
            }

            order.Enqueue(digest);
            if (order.Count > MaxCount)
            {
                errors.Remove(order.Dequeue());
            }

            return true;
        }
    }

    private string DigestOf(LoginRequest login, long authRevision)
    {
        // The length tells where the name ends and the password begins.
        string text = $"{authRevision} {login.Origin} {login.User.Length} {login.User}{login.Password}";
        return Convert.ToBase64String(HMACSHA256.HashData(key.Value, Encoding.UTF8.GetBytes(text)));
    }
}

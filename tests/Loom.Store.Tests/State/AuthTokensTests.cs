using Loom.Core.Model;
using Loom.Store.State;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

internal sealed class AuthTokensTests
{
    private const long Ttl = 300_000;

    [Test]
    public void A_token_lives_from_when_the_log_named_it_or_from_its_last_use_here()
    {
        AuthTokens tokens = new();
        tokens.Add(Digest(1), new KnownToken("ann", 1, 1), Stamp(50));
        tokens.Advance(Stamp(50 + Ttl));
        Assert.That(tokens.Use(Digest(1), 1_000_000, Ttl)?.User, Is.EqualTo("ann"));
        tokens.Advance(Stamp(51 + Ttl));
        Assert.That(tokens.Use(Digest(1), 1_000_000 + Ttl, Ttl), Is.Not.Null, "the log does not know of the use yet");
        Assert.That(tokens.Use(Digest(1), 1_000_001 + (2 * Ttl), Ttl), Is.Null);
        Assert.That(tokens.Use(Digest(1), 1_000_001 + (2 * Ttl), Ttl), Is.Null, "and it stays away");
        Assert.That(tokens.Count, Is.Zero);
    }

    // A response that no entry supports would be another one after a restart.
    [Test]
    public void A_token_ends_when_an_entry_says_so_and_such_an_entry_is_asked_for()
    {
        AuthTokens tokens = new();
        tokens.Add(Digest(1), new KnownToken("ann", 1, 1), Stamp(50));
        Assert.That(tokens.Sweep(5000, Ttl, Stamp(50 + Ttl)), Is.False);
        Assert.That(
            tokens.Sweep(5000 + Ttl, Ttl, Stamp(51 + Ttl)),
            Is.True,
            "the leader knows what its next entry will say"
        );
        Assert.That(tokens.Sweep(5000 + (Ttl * 3 / 2), Ttl, 0), Is.False);
        Assert.That(tokens.Sweep(5001 + (Ttl * 3 / 2), Ttl, 0), Is.True, "the leader may not know the token");
        Assert.That(tokens.Use(Digest(1), 5001 + (Ttl * 3 / 2), Ttl)?.User, Is.EqualTo("ann"));
    }

    // It was cut off from the others, or down: they have ended the token.
    [Test]
    public void A_use_on_a_member_that_is_behind_brings_no_ended_token_back()
    {
        AuthTokens tokens = new();
        AuthState auth = AuthState.Initial.With(User("ann", 2)).Enabled();
        tokens.Add(Digest(1), new KnownToken("ann", 3, 1), 0);
        tokens.Sweep(1000, Ttl, 0);
        Assert.That(tokens.Use(Digest(1), 3_600_000, Ttl)?.User, Is.EqualTo("ann"), "it has applied nothing since");
        tokens.Advance(Stamp(3_600_000));
        tokens.Sweep(3_600_001, Ttl, 0);
        Assert.That(tokens.Unnamed(auth, 3_600_001, Ttl / 3, 10), Is.Empty);
        Assert.That(tokens.Use(Digest(1), 3_600_001, Ttl), Is.Null);
    }

    [Test]
    public void A_token_that_nobody_uses_goes_after_its_time()
    {
        AuthTokens tokens = new();
        tokens.Add(Digest(1), new KnownToken("ann", 1, 1), 0);
        tokens.Add(Digest(2), new KnownToken("bob", 1, 2), 0);
        tokens.Sweep(5000, Ttl, 0);
        tokens.Use(Digest(2), 200_000, Ttl);
        tokens.Advance(Stamp(1 + Ttl));
        tokens.Sweep(5001 + Ttl, Ttl, 0);
        Assert.That(
            (tokens.Count, tokens.Use(Digest(1), 5001 + Ttl, Ttl)?.User, tokens.Use(Digest(2), 5001 + Ttl, Ttl)?.User),
            Is.EqualTo((1, (string?)null, "bob"))
        );
    }

    [Test]
    public void The_table_is_bounded_and_the_one_unused_for_longest_goes()
    {
        AuthTokens tokens = new();
        for (int i = 0; i < AuthTokens.Limit; i++)
        {
            tokens.Add(Digest(i), new KnownToken("ann", 1, i), 0);
        }

        tokens.Use(Digest(0), 1, Ttl);
        tokens.Add(Digest(-1), new KnownToken("bob", 1, -1), 0);
        Assert.That(
            (
                tokens.Count,
                tokens.Use(Digest(0), 2, Ttl)?.Index,
                tokens.Use(Digest(1), 2, Ttl)?.Index,
                tokens.Use(Digest(-1), 2, Ttl)?.User
            ),
            Is.EqualTo((AuthTokens.Limit, 0L, (long?)null, "bob"))
        );
    }

    [Test]
    public void A_token_in_use_is_named_until_the_log_has_named_it()
    {
        AuthTokens tokens = new();
        AuthState auth = AuthState.Initial.With(User("ann", 2)).With(User("bob", 3)).Enabled();
        tokens.Add(Digest(1), new KnownToken("ann", 3, 1), 0);
        tokens.Add(Digest(2), new KnownToken("bob", 3, 2), 0);
        tokens.Sweep(1000, Ttl, 0);
        tokens.Use(Digest(1), 2000, Ttl);
        Assert.That(tokens.Unnamed(auth, 100_999, 100_000, 10), Is.Empty, "all members heard of it not long ago");
        Assert.That(
            tokens.Unnamed(auth, 101_000, 100_000, 10).Select(use => use.Token.User),
            Is.EqualTo(new[] { "ann" }),
            "and bob does not use his"
        );
        Assert.That(tokens.Unnamed(auth, 102_000, 100_000, 10), Has.Count.EqualTo(1), "until it is in the log");
        tokens.Add(Digest(1), new KnownToken("ann", 3, 1), 0);
        tokens.Sweep(103_000, Ttl, 0);
        Assert.That(tokens.Unnamed(auth, 300_000, 100_000, 10), Is.Empty);
    }

    // No member takes them back into its table, so they would be named again and again, and keep the places of those
    // that live.
    [Test]
    public void Tokens_of_an_old_password_are_not_named()
    {
        AuthTokens tokens = new();
        AuthState auth = AuthState.Initial.With(User("ann", 2)).With(User("bob", 3)).Enabled();
        tokens.Add(Digest(1), new KnownToken("ann", 3, 1), 0);
        tokens.Add(Digest(2), new KnownToken("bob", 3, 2), 0);
        tokens.Sweep(1000, Ttl, 0);
        tokens.Use(Digest(1), 2000, Ttl);
        tokens.Use(Digest(2), 3000, Ttl);
        auth = auth.With(User("ann", 4));
        Assert.That(
            tokens.Unnamed(auth, 101_000, 100_000, 1).Select(use => use.Token.User),
            Is.EqualTo(new[] { "bob" })
        );
    }

    private static long Stamp(long milliseconds) => milliseconds * 1_000_000;

    private static AuthUser User(string name, long credentials) => new(name, new byte[60], true, credentials, []);

    private static byte[] Digest(int number) => [.. BitConverter.GetBytes(number), .. new byte[28]];
}

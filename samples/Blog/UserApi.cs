using Loom;

namespace LoomSamples;

/// <summary>A real service takes the caller from a token. Here a request names its user, to keep the sample short.</summary>
internal sealed class UserApi(ILoomStore store, Users users, Follows follows)
{
    public async Task<IResult> RegisterAsync(User user)
    {
        try
        {
            await users.InsertAsync(await store.NextIdAsync("user"), user);
            return Results.Created();
        }
        catch (UniqueViolationException taken)
        {
            return Results.Conflict($"This {taken.IndexName} is taken.");
        }
    }

    public async Task FollowAsync(string name, string user) =>
        await follows.PutAsync((await IdOfAsync(user), await IdOfAsync(name)), store.Time.GetUtcNow());

    public async Task UnfollowAsync(string name, string user) =>
        await follows.DeleteAsync((await IdOfAsync(user), await IdOfAsync(name)));

    public async Task<long> IdOfAsync(string name) =>
        (await users.Where(user => user.Name == name).WithKeys().FirstOrDefaultAsync())?.Key
        ?? throw new KeyNotFoundException($"There is no user {name}.");
}

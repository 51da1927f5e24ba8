using System.Globalization;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;
using OpenIddict.Abstractions;
using OpenIddict.EntityFrameworkCore.Models;
using static OpenIddict.Abstractions.OpenIddictConstants;

namespace Loom.EntityFrameworkCore.Tests.Libraries;

/// <summary>Goal: OpenIddict's managers work through its own EF Core stores, unchanged.</summary>
/// <param name="usesBulkOperations">Whether the stores call ExecuteUpdate and ExecuteDelete, or load the rows and save them.</param>
[TestFixture(true)]
[TestFixture(false)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OpenIddictTests(bool usesBulkOperations) : IAsyncDisposable
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly LibraryHost<Grants> host = new(services =>
        services
            .AddOpenIddict()
            .AddCore(core =>
            {
                OpenIddictEntityFrameworkCoreBuilder stores = core.UseEntityFrameworkCore().UseDbContext<Grants>();
                if (!usesBulkOperations)
                {
                    stores.DisableBulkOperations();
                }
            })
    );

    private IOpenIddictApplicationManager Applications => host.Fresh<IOpenIddictApplicationManager>();

    private IOpenIddictScopeManager Scopes => host.Fresh<IOpenIddictScopeManager>();

    private IOpenIddictAuthorizationManager Authorizations => host.Fresh<IOpenIddictAuthorizationManager>();

    private IOpenIddictTokenManager Tokens => host.Fresh<IOpenIddictTokenManager>();

    public ValueTask DisposeAsync() => host.DisposeAsync();

    [Test]
    public async Task An_application_is_found_by_its_client_id_and_its_addresses()
    {
        string web = await ApplicationAsync("web");
        await ApplicationAsync("web2");

        Assert.That(IdOf(await Applications.FindByClientIdAsync("web")), Is.EqualTo(web));
        Assert.That(await IdsAsync(Applications.FindByRedirectUriAsync("https://example.com/web")), Is.EqualTo([web]));
        Assert.That(
            await IdsAsync(Applications.FindByPostLogoutRedirectUriAsync("https://example.com/web/bye")),
            Is.EqualTo([web])
        );
        Assert.That(await Applications.CountAsync(), Is.EqualTo(2));
        Assert.That(
            await IdsAsync(Applications.ListAsync(count: 5, offset: 1)),
            Is.EqualTo((await IdsAsync(Applications.ListAsync())).Skip(1))
        );
        await Assert.CatchAsync<OpenIddictExceptions.ValidationException>(() => ApplicationAsync("web"));
    }

    [Test]
    public async Task A_stale_application_is_neither_updated_nor_deleted_and_keeps_its_tokens()
    {
        string web = await ApplicationAsync("web");
        string token = await TokenAsync(web, await AuthorizationAsync(web));
        Func<Task> first = await RenameAsync("first");
        Func<Task> second = await RenameAsync("second");
        IOpenIddictApplicationManager deleter = Applications;
        object stale = (await deleter.FindByIdAsync(web))!;

        await first();

        await Assert.CatchAsync<OpenIddictExceptions.ConcurrencyException>(() => second());
        await Assert.CatchAsync<OpenIddictExceptions.ConcurrencyException>(() => deleter.DeleteAsync(stale).AsTask());
        Assert.That(
            await Applications.GetDisplayNameAsync((await Applications.FindByIdAsync(web))!),
            Is.EqualTo("first")
        );
        Assert.That(await IdsAsync(Tokens.ListAsync()), Is.EqualTo([token]));

        async Task<Func<Task>> RenameAsync(string name)
        {
            IOpenIddictApplicationManager manager = Applications;
            OpenIddictEntityFrameworkCoreApplication found = (OpenIddictEntityFrameworkCoreApplication)
                (await manager.FindByIdAsync(web))!;
            found.DisplayName = name;
            return () => manager.UpdateAsync(found).AsTask();
        }
    }

    [Test]
    public async Task Scopes_are_found_by_names_and_resources_and_are_deleted()
    {
        string orders = await ScopeAsync("orders", "shop");
        string mail = await ScopeAsync("mail", "post");
        await ScopeAsync("stock", "shop-floor");

        Assert.That(await IdsAsync(Scopes.FindByNamesAsync(["orders", "mail", "x"])), Is.EquivalentTo([orders, mail]));
        Assert.That(await IdsAsync(Scopes.FindByResourceAsync("shop")), Is.EqualTo([orders]));
        Assert.That(await Scopes.ListResourcesAsync(["mail"]).SingleAsync(), Is.EqualTo("post"));
        await Assert.CatchAsync<OpenIddictExceptions.ValidationException>(() => ScopeAsync("mail", "other"));

        IOpenIddictScopeManager scopes = Scopes;
        await scopes.DeleteAsync((await scopes.FindByNameAsync("mail"))!);
        Assert.That(await Scopes.FindByIdAsync(mail), Is.Null);

        async Task<string> ScopeAsync(string name, string resource) =>
            IdOf(
                await Scopes.CreateAsync(
                    new OpenIddictScopeDescriptor
                    {
                        Name = name,
                        Resources = { resource },
                        DisplayNames = { [CultureInfo.InvariantCulture] = name },
                    }
                )
            );
    }

    [Test]
    public async Task Authorizations_and_tokens_are_found_by_each_of_their_filters()
    {
        (string web, string app) = (await ApplicationAsync("web"), await ApplicationAsync("app"));
        string ofAnn = await AuthorizationAsync(web);
        string ofBob = await AuthorizationAsync(web, one => one.Subject = "bob");
        string inApp = await AuthorizationAsync(app);
        string token = await TokenAsync(web, ofAnn, one => one.ReferenceId = "reference");
        string other = await TokenAsync(app, inApp);

        Assert.That(
            await IdsAsync(
                Authorizations.FindAsync("ann", web, Statuses.Valid, AuthorizationTypes.Permanent, ["mail"])
            ),
            Is.EqualTo([ofAnn])
        );
        Assert.That(await IdsAsync(Authorizations.FindAsync("ann", web, null, null, ["orders"])), Is.Empty);
        Assert.That(await IdsAsync(Authorizations.FindByApplicationIdAsync(web)), Is.EquivalentTo([ofAnn, ofBob]));
        Assert.That(await IdsAsync(Authorizations.FindBySubjectAsync("ann")), Is.EquivalentTo([ofAnn, inApp]));
        Assert.That(await IdsAsync(Tokens.FindAsync("ann", app, Statuses.Valid, null)), Is.EqualTo([other]));
        Assert.That(await IdsAsync(Tokens.FindByApplicationIdAsync(web)), Is.EqualTo([token]));
        Assert.That(await IdsAsync(Tokens.FindByAuthorizationIdAsync(inApp)), Is.EqualTo([other]));
        Assert.That(await IdsAsync(Tokens.FindBySubjectAsync("ann")), Is.EquivalentTo([token, other]));

        IOpenIddictTokenManager tokens = Tokens;
        object found = (await tokens.FindByReferenceIdAsync("reference"))!;
        Assert.That(await tokens.GetAuthorizationIdAsync(found), Is.EqualTo(ofAnn));
        Assert.That(await tokens.GetExpirationDateAsync(found), Is.EqualTo(Now.AddHours(1)));
    }

    [Test]
    public async Task Of_many_who_redeem_one_code_at_once_one_succeeds()
    {
        string web = await ApplicationAsync("web");
        string code = await TokenAsync(web, await AuthorizationAsync(web));
        List<Func<Task<bool>>> redeems = [];
        for (int number = 0; number < 12; number++)
        {
            IOpenIddictTokenManager tokens = Tokens;
            object token = (await tokens.FindByIdAsync(code))!;
            redeems.Add(() => tokens.TryRedeemAsync(token).AsTask());
        }

        bool[] redeemed = await Task.WhenAll(redeems.Select(Task.Run));

        Assert.That(redeemed.Count(one => one), Is.EqualTo(1));
        Assert.That(await IdsAsync(Tokens.FindAsync(null, null, Statuses.Redeemed, null)), Is.EqualTo([code]));
    }

    [Test]
    public async Task Tokens_are_revoked_singly_and_by_authorization_application_and_subject()
    {
        (string web, string app) = (await ApplicationAsync("web"), await ApplicationAsync("app"));
        string granted = await AuthorizationAsync(web);
        string single = await TokenAsync(web, null);
        await TokenAsync(web, granted);
        await TokenAsync(web, granted);
        await TokenAsync(app, null);
        await TokenAsync(web, null, one => one.Subject = "bob");
        await TokenAsync(web, null, one => one.Subject = "cid");
        string kept = await TokenAsync(web, null);

        IOpenIddictTokenManager tokens = Tokens;
        Assert.That(await tokens.TryRevokeAsync((await tokens.FindByIdAsync(single))!), Is.True);
        Assert.That(await Tokens.RevokeByAuthorizationIdAsync(granted), Is.EqualTo(2));
        Assert.That(await Tokens.RevokeByApplicationIdAsync(app), Is.EqualTo(1));
        Assert.That(await Tokens.RevokeBySubjectAsync("bob"), Is.EqualTo(1));
        Assert.That(await Tokens.RevokeAsync("cid", web, Statuses.Valid, null), Is.EqualTo(1));

        Assert.That(await IdsAsync(Tokens.FindAsync(null, null, Statuses.Valid, null)), Is.EqualTo([kept]));
    }

    [Test]
    public async Task Authorizations_are_revoked_by_application_and_subject()
    {
        (string web, string app) = (await ApplicationAsync("web"), await ApplicationAsync("app"));
        await AuthorizationAsync(app);
        await AuthorizationAsync(web, one => one.Subject = "bob");
        await AuthorizationAsync(web, one => one.Subject = "cid");
        string kept = await AuthorizationAsync(web);

        Assert.That(await Authorizations.RevokeByApplicationIdAsync(app), Is.EqualTo(1));
        Assert.That(await Authorizations.RevokeBySubjectAsync("bob"), Is.EqualTo(1));
        Assert.That(await Authorizations.RevokeAsync("cid", web, Statuses.Valid, null), Is.EqualTo(1));

        Assert.That(
            await IdsAsync(Authorizations.FindAsync(null, null, Statuses.Valid, null, null)),
            Is.EqualTo([kept])
        );
    }

    [Test]
    public async Task Pruning_deletes_only_what_is_old_and_of_no_use()
    {
        string web = await ApplicationAsync("web");
        string permanent = await AuthorizationAsync(web);
        string revoked = await AuthorizationAsync(web, one => one.Status = Statuses.Revoked);
        string used = await AuthorizationAsync(web, one => one.Type = AuthorizationTypes.AdHoc);
        await AuthorizationAsync(web, one => one.Type = AuthorizationTypes.AdHoc);
        await TokenAsync(web, permanent, one => one.ExpirationDate = Now.AddHours(-1));
        await TokenAsync(web, permanent, one => one.Status = Statuses.Redeemed);
        await TokenAsync(web, revoked);
        string[] kept =
        [
            await TokenAsync(web, used),
            await TokenAsync(web, null),
            await TokenAsync(web, permanent, one => (one.Status, one.CreationDate) = (Statuses.Revoked, Now)),
        ];

        Assert.That(await Tokens.PruneAsync(Now.AddDays(-1)), Is.EqualTo(3));
        Assert.That(await Authorizations.PruneAsync(Now.AddDays(-1)), Is.EqualTo(2));

        Assert.That(await IdsAsync(Tokens.ListAsync()), Is.EquivalentTo(kept));
        Assert.That(await IdsAsync(Authorizations.ListAsync()), Is.EquivalentTo([permanent, used]));
    }

    [Test]
    public async Task Pruning_goes_on_after_its_first_batch_of_a_thousand()
    {
        Grants db = host.Fresh<Grants>();
        db.AddRange(
            Enumerable
                .Range(0, 1100)
                .Select(_ => new OpenIddictEntityFrameworkCoreToken
                {
                    Status = Statuses.Redeemed,
                    CreationDate = Now.UtcDateTime.AddDays(-2),
                })
        );
        await db.SaveChangesAsync();

        Assert.That(await Tokens.PruneAsync(Now), Is.EqualTo(1100));
        Assert.That(await Tokens.CountAsync(), Is.Zero);
    }

    [Test]
    public async Task A_deleted_token_authorization_or_application_takes_along_what_depends_on_it()
    {
        (string web, string app) = (await ApplicationAsync("web"), await ApplicationAsync("app"));
        (string kept, string withdrawn) = (await AuthorizationAsync(app), await AuthorizationAsync(app));
        await TokenAsync(web, await AuthorizationAsync(web));
        await TokenAsync(web, null);
        await TokenAsync(app, withdrawn);
        (string first, string second) = (await TokenAsync(app, kept), await TokenAsync(app, kept));

        IOpenIddictTokenManager tokens = Tokens;
        await tokens.DeleteAsync((await tokens.FindByIdAsync(first))!);
        IOpenIddictAuthorizationManager authorizations = Authorizations;
        await authorizations.DeleteAsync((await authorizations.FindByIdAsync(withdrawn))!);
        IOpenIddictApplicationManager applications = Applications;
        await applications.DeleteAsync((await applications.FindByIdAsync(web))!);

        Assert.That(await IdsAsync(Applications.ListAsync()), Is.EqualTo([app]));
        Assert.That(await IdsAsync(Authorizations.ListAsync()), Is.EqualTo([kept]));
        Assert.That(await IdsAsync(Tokens.ListAsync()), Is.EqualTo([second]));
    }

    private static string IdOf(object? entity) =>
        entity switch
        {
            OpenIddictEntityFrameworkCoreApplication application => application.Id!,
            OpenIddictEntityFrameworkCoreAuthorization authorization => authorization.Id!,
            OpenIddictEntityFrameworkCoreScope scope => scope.Id!,
            OpenIddictEntityFrameworkCoreToken token => token.Id!,
            _ => "not found",
        };

    private static ValueTask<string[]> IdsAsync(IAsyncEnumerable<object> entities) =>
        entities.Select(IdOf).ToArrayAsync();

    private async Task<string> ApplicationAsync(string clientId) =>
        IdOf(
            await Applications.CreateAsync(
                new OpenIddictApplicationDescriptor
                {
                    ClientId = clientId,
                    ClientType = ClientTypes.Public,
                    RedirectUris = { new($"https://example.com/{clientId}") },
                    PostLogoutRedirectUris = { new($"https://example.com/{clientId}/bye") },
                    Permissions = { Permissions.Endpoints.Token },
                }
            )
        );

    private async Task<string> AuthorizationAsync(
        string application,
        Action<OpenIddictAuthorizationDescriptor>? change = null
    )
    {
        OpenIddictAuthorizationDescriptor descriptor = new()
        {
            ApplicationId = application,
            CreationDate = Now.AddDays(-2),
            Scopes = { "mail" },
            Status = Statuses.Valid,
            Subject = "ann",
            Type = AuthorizationTypes.Permanent,
        };
        change?.Invoke(descriptor);
        return IdOf(await Authorizations.CreateAsync(descriptor));
    }

    private async Task<string> TokenAsync(
        string application,
        string? authorization,
        Action<OpenIddictTokenDescriptor>? change = null
    )
    {
        OpenIddictTokenDescriptor descriptor = new()
        {
            ApplicationId = application,
            AuthorizationId = authorization,
            CreationDate = Now.AddDays(-2),
            ExpirationDate = Now.AddHours(1),
            Status = Statuses.Valid,
            Subject = "ann",
            Type = TokenTypeIdentifiers.RefreshToken,
        };
        change?.Invoke(descriptor);
        return IdOf(await Tokens.CreateAsync(descriptor));
    }

    internal sealed class Grants(DbContextOptions<Grants> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.UseOpenIddict();
    }
}
